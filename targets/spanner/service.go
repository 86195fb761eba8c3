package spanner

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"

	databases "cloud.google.com/go/spanner/admin/database/apiv1/databasepb"
	instances "cloud.google.com/go/spanner/admin/instance/apiv1/instancepb"
	pb "cloud.google.com/go/spanner/apiv1/spannerpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
)

// service is a database of Spanner, in an emulator or an external instance.
type service struct {
	spec  targets.Spec
	name  string                          // the name of the run's own database
	bound *pb.TransactionOptions_ReadOnly // the timestamp bound of reads
	// instance is "projects/P/instances/I". In an emulator, capstan creates
	// this instance.
	instance string
	emulated bool
	dialWire func(ctx context.Context, node string) (net.Conn, error)
	options  []grpc.DialOption // options of the channel, with the certificates and the credentials
	// made is true after the database was created. If the database
	// is missing later, it was lost, and capstan does not create it again.
	made atomic.Bool
}

func newService(spec targets.Spec) (*service, error) {
	bound, err := readBound(spec.Levels)
	if err != nil {
		return nil, err
	}
	return &service{spec: spec, name: deploy.PlaceOf(spec), bound: bound}, nil
}

// readBound returns how old the data of a read may be, according to the level.
func readBound(levels map[string]string) (*pb.TransactionOptions_ReadOnly, error) {
	d, err := staleness(levels)
	if err != nil {
		return nil, err
	}
	b := &pb.TransactionOptions_ReadOnly{TimestampBound: &pb.TransactionOptions_ReadOnly_Strong{Strong: true}}
	switch levels[levelRead] {
	case readBounded:
		b.TimestampBound = &pb.TransactionOptions_ReadOnly_MaxStaleness{MaxStaleness: durationpb.New(d)}
	case readExact:
		b.TimestampBound = &pb.TransactionOptions_ReadOnly_ExactStaleness{ExactStaleness: durationpb.New(d)}
	}
	return b, nil
}

func (s *service) database() string { return s.instance + "/databases/" + s.name }

// connect opens a connection and waits for the server's first
// message.
func (s *service) connect(ctx context.Context, node string) (*channel, error) {
	conn, err := s.dialWire(ctx, node)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	ch, err := newChannel(ctx, conn, s.options)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	return ch, nil
}

// Open implements targets.System.
func (s *service) Open(ctx context.Context, node string, _ int) (io.Closer, error) {
	ch, err := s.connect(ctx, node)
	if err != nil {
		return nil, targets.NotApplied(err)
	}
	c, err := s.session(ctx, ch)
	if err != nil {
		return nil, targets.NotApplied(errors.Join(err, ch.Close()))
	}
	return c, nil
}

func (s *service) session(ctx context.Context, ch *channel) (*Conn, error) {
	made, err := ch.CreateSession(ctx, &pb.CreateSessionRequest{Database: s.database()})
	if err != nil {
		return nil, fmt.Errorf("create session: %w", err)
	}
	return &Conn{ch: ch, session: made.Name, bound: s.bound}, nil
}

// checkReady returns an error unless the database exists and every table
// answers at the level of reads. Reads with exact staleness fail until the
// tables are old enough.
func (s *service) checkReady(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, deploy.AskTimeout)
	defer cancel()
	ch, err := s.connect(ctx, node)
	if err != nil {
		return err
	}
	defer ch.Close()
	if !s.made.Load() {
		if err := s.create(ctx, ch); err != nil {
			return err
		}
	}
	c, err := s.session(ctx, ch)
	if err != nil {
		return err
	}
	for _, t := range tables() {
		if _, err := c.readRows(ctx, t, &pb.KeySet{All: true}, 1); err != nil {
			return fmt.Errorf("read table %s: %w", t, err)
		}
	}
	s.made.Store(true)
	return nil
}

// create creates the database unless it exists. The server may answer before
// the database is ready.
func (s *service) create(ctx context.Context, ch *channel) error {
	if s.emulated {
		if err := s.createInstance(ctx, ch); err != nil {
			return err
		}
	}
	_, err := ch.databases.CreateDatabase(ctx, &databases.CreateDatabaseRequest{
		Parent: s.instance, CreateStatement: "CREATE DATABASE `" + s.name + "`", ExtraStatements: statements(),
	})
	if err != nil && status.Code(err) != codes.AlreadyExists {
		return fmt.Errorf("create database: %w", err)
	}
	return nil
}

func (s *service) createInstance(ctx context.Context, ch *channel) error {
	project, id, _ := strings.Cut(s.instance, "/instances/")
	_, err := ch.instances.CreateInstance(ctx, &instances.CreateInstanceRequest{
		Parent: project, InstanceId: id,
		Instance: &instances.Instance{Name: s.instance, Config: project + "/instanceConfigs/emulator-config", DisplayName: id, NodeCount: 1},
	})
	if err != nil && status.Code(err) != codes.AlreadyExists {
		return fmt.Errorf("create instance: %w", err)
	}
	return nil
}

func (s *service) dropDatabase(ctx context.Context, node string) error {
	return s.withChannel(ctx, node, func(ctx context.Context, ch *channel) error {
		_, err := ch.databases.DropDatabase(ctx, &databases.DropDatabaseRequest{Database: s.database()})
		if status.Code(err) == codes.NotFound {
			return nil
		}
		return err
	})
}

// withChannel opens a connection to a node, and passes it to the function `do`.
func (s *service) withChannel(ctx context.Context, node string, do func(context.Context, *channel) error) error {
	ch, err := s.connect(ctx, node)
	if err != nil {
		return err
	}
	defer ch.Close()
	return do(ctx, ch)
}

//go:embed schema.sql
var schema string

// statements returns the statements of the schema.
func statements() (all []string) {
	for s := range strings.SplitSeq(schema, ";") {
		s = strings.TrimSpace(s)
		if s != "" {
			all = append(all, s)
		}
	}
	return all
}

// tables returns the names of the tables in the schema. Each
// table has a key k and a value v.
func tables() (all []string) {
	for _, s := range statements() {
		if rest, ok := strings.CutPrefix(s, "CREATE TABLE "); ok {
			name, _, _ := strings.Cut(rest, " ")
			all = append(all, name)
		}
	}
	return all
}
