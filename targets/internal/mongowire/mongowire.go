// Package mongowire sends commands in JSON to one server of MongoDB. MongoDB's own
// driver does not fit: it opens further connections, and opens a broken one again.
package mongowire

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/xdg-go/scram"
	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/singleconn"
)

// Conn is a connection to a server.
type Conn struct {
	*singleconn.Wire
	database string
}

// AuthSource is the option of a URL that names the database of its user.
const AuthSource = "authSource"

// Open logs in with the user of the URL, if it has one.
func Open(ctx context.Context, conn net.Conn, u *url.URL) (*Conn, error) {
	c := &Conn{singleconn.NewWire(conn), cmp.Or(strings.Trim(u.Path, "/"), "test")}
	if u.User == nil {
		return c, nil
	}
	named := u.Query().Get(AuthSource)
	source := cmp.Or(named, strings.Trim(u.Path, "/"), "admin")
	err := c.logIn(ctx, u.User, source)
	// Files for release 3 rely on admin, whatever database their URL has.
	if errors.As(err, new(*Error)) && named == "" && source != "admin" && c.logIn(ctx, u.User, "admin") == nil {
		return c, nil
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("log in to database %s: %w", source, err), c.Close())
	}
	return c, nil
}

func (c *Conn) logIn(ctx context.Context, user *url.Userinfo, source string) error {
	password, _ := user.Password()
	client, err := scram.SHA256.NewClient(user.Username(), password, "")
	if err != nil {
		return err
	}
	talk := client.NewConversation()
	command := bson.D{{Key: "saslStart", Value: 1}, {Key: "mechanism", Value: "SCRAM-SHA-256"}, {Key: "options", Value: bson.M{"skipEmptyExchange": true}}}
	for challenge := ""; ; {
		response, err := talk.Step(challenge)
		if err != nil || talk.Done() {
			return err
		}
		answer, err := c.run(ctx, append(command, bson.E{Key: "payload", Value: []byte(response)}, bson.E{Key: "$db", Value: source}))
		if err != nil {
			return err
		}
		_, payload, _ := answer.Lookup("payload").BinaryOK()
		challenge, command = string(payload), bson.D{{Key: "saslContinue", Value: 1}, {Key: "conversationId", Value: answer.Lookup("conversationId")}}
	}
}

// Error is an error that the server has reported for a command, or for its only write.
type Error struct {
	Code    int      `bson:"code" json:"code"`
	Name    string   `bson:"codeName" json:"codeName"`
	Message string   `bson:"errmsg" json:"errmsg"`
	Labels  []string `bson:"errorLabels" json:"-"`
}

func (e *Error) Error() string { return fmt.Sprintf("%s (code %d)", e.Message, e.Code) }

func (e *Error) has(label string) bool { return slices.Contains(e.Labels, label) }

// NoTransactions returns true if the server, or its release, has refused a transaction as such.
func (e *Error) NoTransactions() bool {
	const failedToParse, illegalOperation = 9, 20
	return e.Code == failedToParse || e.Code == illegalOperation
}

// NoPrimary returns true if the command needs a primary, or a replica set that is complete.
func (e *Error) NoPrimary() bool {
	const nodeNotFound, notYetInitialized, notWritablePrimary, noSecondaryOk, notPrimaryOrSecondary = 74, 94, 10107, 13435, 13436
	return slices.Contains([]int{nodeNotFound, notYetInitialized, notWritablePrimary, noSecondaryOk, notPrimaryOrSecondary}, e.Code)
}

// Check returns an error if a text is no command.
func Check(command string) error {
	_, err := parse(command)
	return err
}

func parse(command string) (d bson.D, err error) {
	err = bson.UnmarshalExtJSON([]byte(command), false, &d)
	if err == nil && len(d) == 0 {
		err = errors.New("the document is empty")
	}
	return d, err
}

// Do runs a command and returns its answer as JSON. The field cursor.firstBatch of
// the answer has the documents of all batches.
func (c *Conn) Do(ctx context.Context, command string) ([]byte, error) {
	if c.Closed() {
		return nil, targets.ErrClosed
	}
	d, err := parse(command)
	if err != nil {
		return nil, targets.NotApplied(err)
	}
	if !slices.ContainsFunc(d, func(e bson.E) bool { return e.Key == "$db" }) {
		database := c.database
		if strings.HasPrefix(d[0].Key, "replSet") {
			database = "admin"
		}
		d = append(d, bson.E{Key: "$db", Value: database})
	}
	answer, err := c.run(ctx, d)
	if err != nil {
		return nil, err
	}
	if id, _ := answer.Lookup("cursor", "id").Int64OK(); id != 0 {
		return c.readCursor(ctx, answer)
	}
	return bson.MarshalExtJSON(answer, false, false)
}

func (c *Conn) readCursor(ctx context.Context, answer bson.Raw) ([]byte, error) {
	var all []bson.Raw
	for {
		var part struct {
			Cursor struct {
				ID    int64      `bson:"id"`
				Place string     `bson:"ns"`
				First []bson.Raw `bson:"firstBatch"`
				Next  []bson.Raw `bson:"nextBatch"`
			}
		}
		err := bson.Unmarshal(answer, &part)
		if err != nil {
			return nil, fmt.Errorf("read the cursor: %w", err)
		}
		all = append(append(all, part.Cursor.First...), part.Cursor.Next...)
		if part.Cursor.ID == 0 {
			return bson.MarshalExtJSON(bson.M{"cursor": bson.M{"firstBatch": all}, "ok": 1}, false, false)
		}
		database, collection, _ := strings.Cut(part.Cursor.Place, ".")
		answer, err = c.run(ctx, bson.D{{Key: "getMore", Value: part.Cursor.ID}, {Key: "collection", Value: collection}, {Key: "$db", Value: database}})
		if err != nil {
			return nil, err
		}
	}
}

// run returns an *Error only if this error covers all that the command did.
func (c *Conn) run(ctx context.Context, command bson.D) (answer bson.Raw, err error) {
	err = c.Until(ctx, func(context.Context) (err error) {
		answer, err = c.exchange(command)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	var outcome struct {
		OK      float64 `bson:"ok"`
		Error   Error   `bson:",inline"`
		Written int     `bson:"n"`
		Writes  []Error `bson:"writeErrors"`
		Concern *Error  `bson:"writeConcernError"`
	}
	switch err := bson.Unmarshal(answer, &outcome); {
	case err != nil:
		return nil, fmt.Errorf("read the answer: %w", err)
	case outcome.Concern != nil:
		return nil, fmt.Errorf("wait for the write concern: %v", outcome.Concern)
	case len(outcome.Writes) > 0 && outcome.Written > 0:
		return nil, fmt.Errorf("a part of the writes failed: %v", &outcome.Writes[0])
	case len(outcome.Writes) > 0:
		return nil, &outcome.Writes[0]
	case outcome.OK != 1:
		return nil, &outcome.Error
	}
	return answer, nil
}

const (
	opMsg = 2013
	// A message begins with its length, two identifiers, its opcode, its flags, and
	// the kind of its first section.
	headerSize = 5*4 + 1
	maxMessage = 48_000_000
)

func (c *Conn) exchange(command bson.D) (bson.Raw, error) {
	body, err := bson.Marshal(command)
	if err != nil {
		return nil, err
	}
	header := make([]byte, headerSize)
	binary.LittleEndian.PutUint32(header, uint32(headerSize+len(body)))
	binary.LittleEndian.PutUint32(header[12:], opMsg)
	if _, err := c.Write(append(header, body...)); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(c, header); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(header)
	if size <= headerSize || size > maxMessage || binary.LittleEndian.Uint32(header[12:]) != opMsg || header[headerSize-1] != 0 {
		return nil, errors.New("the server does not speak the protocol of MongoDB")
	}
	answer := make(bson.Raw, size-headerSize)
	if _, err := io.ReadFull(c, answer); err != nil {
		return nil, err
	}
	return answer, answer.Validate()
}
