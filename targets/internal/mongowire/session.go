package mongowire

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/capstan-dev/capstan/internal/task"
	"github.com/capstan-dev/capstan/targets"
)

const (
	levelRead, levelWrite, levelCommit = "transaction-read", "transaction-write", "commit"
	once, repeat, loseAnswers          = "once", "repeat", "lose-answers"

	// A client that repeats commits gives up a connection after requestTimeout, and a commit after commitTimeout.
	requestTimeout, commitTimeout = 2 * time.Second, 30 * time.Second
	repeatEvery                   = 200 * time.Millisecond
	// missedAfter is how long a client waits for an answer that it is going to lose.
	missedAfter = 300 * time.Millisecond
)

// Levels returns the levels of a Session.
func Levels() []targets.Level {
	return []targets.Level{
		{Name: levelRead, Doc: "the read concern of transactions", Values: []string{"snapshot", "majority", "local"}},
		{Name: levelWrite, Doc: "the write concern of transactions", Values: []string{"majority", "1"}},
		{Name: levelCommit, Values: []string{repeat, loseAnswers, once}, Hardest: loseAnswers,
			Doc: "repeat: as MongoDB's drivers do, send a commit again on new connections until a server tells its result; " +
				"lose-answers: also after half of the commits of writes, as if the network had lost their answers"},
	}
}

// OpTimeout returns how long a transaction needs at these levels to outlast a restart, or 0.
func OpTimeout(levels map[string]string) time.Duration {
	if levels[levelCommit] != once {
		return commitTimeout
	}
	return 0
}

// Options say where a Session keeps its data, and how it commits.
type Options struct {
	// Collection must exist. Base is added to all keys in it.
	Collection string
	Base       int
	Levels     map[string]string
	// Connect opens another connection for a commit. Node 0 is that of the session, and the others follow in a circle.
	Connect func(ctx context.Context, node int) (*Conn, error)
}

// Session runs transactions on a connection, one after another.
type Session struct {
	conn *Conn
	o    Options
	id   bson.D
	// number is that of the transaction, which has begun on the server once it has sent a statement.
	number       int64
	begun, wrote bool
	// token lets any router find the result of a commit.
	token bson.Raw
}

// NewSession sends nothing, because servers learn of a session with its first transaction.
func NewSession(conn *Conn, o Options) *Session {
	id := make([]byte, 16)
	rand.Read(id)
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80 // a UUID of version 4
	return &Session{conn: conn, o: o, id: bson.D{{Key: "id", Value: bson.Binary{Subtype: bson.TypeBinaryUUID, Data: id}}}}
}

// transact commits the statements of `do`. Without a commit, they certainly have no effect.
// The server aborts a transaction at its first error.
func (s *Session) transact(ctx context.Context, do func() error) error {
	if s.conn.Closed() {
		return targets.ErrClosed
	}
	s.number, s.begun, s.wrote, s.token = s.number+1, false, false, nil
	if err := do(); err != nil {
		return targets.NotApplied(err)
	}
	if !s.begun {
		return nil
	}
	return s.commit(ctx)
}

func (s *Session) statement(ctx context.Context, command bson.D) (bson.Raw, error) {
	if !s.begun {
		concern := bson.D{{Key: "level", Value: s.o.Levels[levelRead]}}
		command = append(command, bson.E{Key: "startTransaction", Value: true}, bson.E{Key: "readConcern", Value: concern})
		s.begun = true
	}
	answer, err := s.send(ctx, s.conn, command, s.conn.database)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", command[0].Key, err)
	}
	if token, has := answer.Lookup("recoveryToken").DocumentOK(); has {
		s.token = token
	}
	return answer, nil
}

func (s *Session) repeats() bool { return s.o.Levels[levelCommit] != once }

func (s *Session) send(ctx context.Context, conn *Conn, command bson.D, database string) (bson.Raw, error) {
	if s.repeats() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, requestTimeout)
		defer cancel()
	}
	return conn.run(ctx, append(command,
		bson.E{Key: "lsid", Value: s.id}, bson.E{Key: "txnNumber", Value: s.number},
		bson.E{Key: "autocommit", Value: false}, bson.E{Key: "$db", Value: database}))
}

func (s *Session) sendCommit(ctx context.Context, conn *Conn, majority bool) error {
	concern := bson.D{{Key: "w", Value: 1}}
	if majority {
		concern[0].Value = "majority"
	}
	command := bson.D{{Key: "commitTransaction", Value: 1}, {Key: "writeConcern", Value: concern}}
	if s.token != nil {
		command = append(command, bson.E{Key: "recoveryToken", Value: s.token})
	}
	_, err := s.send(ctx, conn, command, "admin")
	return err
}

// commit believes the last word of a server, as the manual tells applications to: after the
// label TransientTransactionError, they run the whole transaction again.
func (s *Session) commit(ctx context.Context) error {
	err, what := s.sendCommit(ctx, s.conn, s.o.Levels[levelWrite] == "majority"), "commit"
	if err == nil && s.wrote && s.number%2 == 0 && s.o.Levels[levelCommit] == loseAnswers {
		err = cmp.Or(task.Sleep(ctx, missedAfter), errors.New("the client has dropped the answer"))
	}
	if s.repeats() && isOpen(err) {
		err, what = s.repeatCommit(ctx, err), "repeated commit"
	}
	var refused *Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &refused) && refused.has(transient):
		return targets.NotApplied(fmt.Errorf("%s: %w, with the label %s", what, err, transient))
	}
	return fmt.Errorf("%s: %v", what, err) // a connection that failed proves nothing about earlier ones
}

// repeatCommit returns the first answer that leaves nothing open, or the last error. Like a
// driver, it looks for the primary, and waits for a majority whatever the first commit did.
func (s *Session) repeatCommit(ctx context.Context, err error) error {
	for node := 0; isOpen(err) && task.Sleep(ctx, repeatEvery) == nil; node++ {
		limit, cancel := context.WithTimeout(ctx, requestTimeout)
		var conn *Conn
		conn, err = s.o.Connect(limit, node)
		cancel()
		if err == nil {
			err = s.sendCommit(ctx, conn, true)
			_ = conn.Close() // the answer counts
		}
	}
	return err
}

const transient = "TransientTransactionError"

// isOpen returns true for the errors of a commit to which drivers give the label UnknownTransactionCommitResult.
func isOpen(err error) bool {
	// These are the codes for timeouts, for servers out of reach, and for servers that are not the primary any more.
	codes := []int{6, 7, 50, 89, 91, 189, 262, 9001, 10107, 11600, 11602, 13435, 13436}
	var refused *Error
	if !errors.As(err, &refused) {
		return err != nil
	}
	return !refused.has(transient) && (refused.has("RetryableWriteError") || slices.Contains(codes, refused.Code))
}
