package pgclient

import (
	"net"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// serveWithout answers every statement that mentions a setting with an error, as CockroachDB does.
func serveWithout(setting string, conn net.Conn) {
	defer conn.Close()
	b := pgproto3.NewBackend(conn, conn)
	_, err := b.ReceiveStartupMessage()
	b.Send(&pgproto3.AuthenticationOk{})
	b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	for _ = b.Flush(); err == nil; {
		var m pgproto3.FrontendMessage
		m, err = b.Receive()
		switch m := m.(type) {
		case *pgproto3.Bind:
			args := append(m.Parameters, nil, []byte("f"))
			if strings.Contains(string(args[0]), setting) {
				b.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: "0A000"})
				continue
			}
			b.Send(&pgproto3.RowDescription{Fields: make([]pgproto3.FieldDescription, 2)})
			b.Send(&pgproto3.DataRow{Values: [][]byte{args[1], []byte("1")}})
			b.Send(&pgproto3.CommandComplete{})
		case *pgproto3.Sync:
			b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
			err = b.Flush()
		}
	}
}

func TestOnlyLevelsAreRequired(t *testing.T) {
	for setting, isRequired := range map[string]bool{"default_transaction_deferrable": false, "default_transaction_isolation": true} {
		ours, theirs := net.Pipe()
		defer ours.Close()
		go serveWithout(setting, theirs)
		config, err := Login(&url.URL{User: url.User("root"), RawQuery: "sslmode=disable"})
		if err != nil {
			t.Fatal(err)
		}
		s, err := Connect(t.Context(), ours, config, "")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.prepare(t.Context(), map[string]string{LevelIsolation: serializable}); (err != nil) != isRequired {
			t.Errorf("without %s: %v, want an error: %t", setting, err, isRequired)
		}
	}
}
