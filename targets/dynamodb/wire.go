package dynamodb

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"

	"github.com/capstan-dev/capstan/targets/internal/singleconn"
)

// connect opens a connection, with TLS if the URL requires it.
func connect(ctx context.Context, address string, dial func(context.Context) (net.Conn, error)) (*singleconn.HTTP, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, fmt.Errorf("read endpoint: %w", err)
	}
	conn, err := dial(ctx)
	if err != nil {
		return nil, err
	}
	if u.Scheme == "https" {
		secure := tls.Client(conn, &tls.Config{ServerName: u.Hostname()})
		if err := secure.HandshakeContext(ctx); err != nil {
			return nil, errors.Join(err, conn.Close())
		}
		conn = secure
	}
	return singleconn.NewHTTP(conn), nil
}

// answers passes only answers to the SDK that DynamoDB may have given. The SDK
// takes an empty body for an answer without an item, but DynamoDB always sends a
// JSON object. Something in between may answer 200 in its place.
type answers struct{ *singleconn.HTTP }

// Do implements aws.HTTPClient.
func (a answers) Do(req *http.Request) (*http.Response, error) {
	resp, err := a.HTTP.Do(req)
	if err != nil || resp.StatusCode != http.StatusOK {
		return resp, err
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
		return nil, fmt.Errorf("this is no answer of DynamoDB: %.100q", body)
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}
