package pod

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"testing"
)

func startRelay(t *testing.T) *RelayClient {
	ours, theirs := net.Pipe()
	ended := make(chan error)
	go func() { ended <- serveRelay(theirs, theirs) }()
	c, err := NewRelayClient(t.Context(), ours)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Close()
		if err := <-ended; err != nil {
			t.Errorf("the relay ended with %v", err)
		}
	})
	return c
}

// connectThrough returns both ends of a connection through the relay.
func connectThrough(t *testing.T, c *RelayClient) (client, server net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, forwarded := net.Pipe()
	go func() { _ = c.Forward(t.Context(), forwarded, l.Addr().String()) }()
	server, err = l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close(); server.Close() })
	return client, server
}

func TestStuckConnectionsDoNotStopOthers(t *testing.T) {
	c := startRelay(t)
	data := make([]byte, 8<<20)
	rand.Read(data)
	for range 3 { // nobody reads these
		client, server := connectThrough(t, c)
		go func() { _, _ = client.Write(data) }()
		go func() { _, _ = server.Write(data) }()
	}
	client, server := connectThrough(t, c)
	go func() {
		_, _ = io.CopyN(server, server, int64(len(data)))
		server.Close()
	}()
	go func() { _, _ = client.Write(data) }()
	if got, err := io.ReadAll(client); err != nil || !bytes.Equal(got, data) {
		t.Errorf("%d of %d bytes came back, %v", len(got), len(data), err)
	}
}

func TestEndsOfConnections(t *testing.T) {
	c := startRelay(t)
	client, server := connectThrough(t, c)
	client.Close()
	if _, err := server.Read(make([]byte, 1)); err == nil {
		t.Error("the server's connection stays open")
	}
	client, forwarded := net.Pipe()
	if err := c.Forward(t.Context(), forwarded, server.LocalAddr().String()); err == nil {
		t.Error("connected to a closed port")
	}
	if _, err := client.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the client of a closed port reads %v, want EOF", err)
	}
}
