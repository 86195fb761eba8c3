package own

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	reflection "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/singleconn"
)

// grpcConn makes calls with messages in JSON. A grpcConn asks the server for
// the types of the messages, by server reflection.
type grpcConn struct {
	*singleconn.Channel
	s *system
	// methods contains the descriptions of the known methods, by
	// their paths. All connections share this map.
	methods *sync.Map
}

func openGRPC(ctx context.Context, l link) (requester, error) {
	conn, err := encrypt(ctx, l.conn, l.url, "h2")
	if err != nil {
		return nil, err
	}
	c, err := singleconn.NewChannel(ctx, conn, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithAuthority(l.url.Host))
	return &grpcConn{c, l.s, &l.methods}, err
}

// do implements requester.
func (c *grpcConn) do(ctx context.Context, q *request, args arguments) (reply, error) {
	if c.Closed() {
		return reply{}, targets.ErrClosed
	}
	m, err := c.method(ctx, q.path)
	if err != nil {
		return reply{}, targets.NotApplied(err)
	}
	in, out := dynamicpb.NewMessage(m.Input()), dynamicpb.NewMessage(m.Output())
	if q.body != "" {
		if err := protojson.Unmarshal([]byte(q.message(args)), in); err != nil {
			return reply{}, targets.NotApplied(err)
		}
	}
	for k, v := range c.s.headers {
		ctx = metadata.AppendToOutgoingContext(ctx, k, v)
	}
	err = c.Invoke(ctx, q.path, in, out)
	if err != nil && c.Closed() {
		return reply{}, err // the error comes from this process, not from the server
	}
	if err == nil && isAbsent(out, q.field) { // then there is no value, unless the answer is an error
		withoutValue := *q
		withoutValue.answers = false
		q = &withoutValue
	}
	body, merr := protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(out)
	if merr != nil {
		return reply{}, merr
	}
	return c.s.outcome(q, httpStatus(status.Code(err)), body, err)
}

// isAbsent returns true if an optional field of the path is not set in a
// message. The JSON of the message does not show whether a field is not set or
// does not exist.
func isAbsent(m protoreflect.Message, path []string) bool {
	for _, name := range path {
		f := m.Descriptor().Fields().ByJSONName(name)
		if f == nil {
			return false
		}
		if choice := f.ContainingOneof(); f.HasPresence() && !m.Has(f) {
			return choice == nil || choice.IsSynthetic() // in a real oneof, another field may be set instead, for example an error
		}
		if f.Message() == nil || f.IsList() || f.IsMap() {
			return false
		}
		m = m.Get(f).Message()
	}
	return false
}

// httpStatus returns the HTTP status for a status code of gRPC, as in
// google/rpc/code.proto.
func httpStatus(c codes.Code) int {
	switch c {
	case codes.OK:
		return http.StatusOK
	case codes.InvalidArgument, codes.FailedPrecondition, codes.OutOfRange:
		return http.StatusBadRequest
	case codes.Unauthenticated:
		return http.StatusUnauthorized
	case codes.PermissionDenied:
		return http.StatusForbidden
	case codes.NotFound:
		return http.StatusNotFound
	case codes.AlreadyExists, codes.Aborted:
		return http.StatusConflict
	case codes.ResourceExhausted:
		return http.StatusTooManyRequests
	case codes.Unimplemented:
		return http.StatusNotImplemented
	case codes.Unavailable:
		return http.StatusServiceUnavailable
	case codes.DeadlineExceeded:
		return http.StatusGatewayTimeout
	}
	return http.StatusInternalServerError
}

// method returns the description of a method. The path is /SERVICE/METHOD.
func (c *grpcConn) method(ctx context.Context, path string) (protoreflect.MethodDescriptor, error) {
	if m, ok := c.methods.Load(path); ok {
		return m.(protoreflect.MethodDescriptor), nil
	}
	service, name, _ := strings.Cut(strings.Trim(path, "/"), "/")
	var files *descriptorpb.FileDescriptorSet
	err := errors.New("no answer")
	for _, version := range []string{"v1", "v1alpha"} { // both versions only differ in their names
		if err != nil {
			files, err = c.fetchDescription(ctx, "/grpc.reflection."+version+".ServerReflection/ServerReflectionInfo", service)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("ask the server for the messages of %s by server reflection: %w", service, err)
	}
	all, err := protodesc.NewFiles(files)
	if err != nil {
		return nil, fmt.Errorf("read the description of %s: %w", service, err)
	}
	found, err := all.FindDescriptorByName(protoreflect.FullName(service))
	if err != nil {
		return nil, fmt.Errorf("find service %s: %w", service, err)
	}
	s, ok := found.(protoreflect.ServiceDescriptor)
	if !ok || s.Methods().ByName(protoreflect.Name(name)) == nil {
		return nil, fmt.Errorf("%s has no method %s", service, name)
	}
	m := s.Methods().ByName(protoreflect.Name(name))
	c.methods.Store(path, m)
	return m, nil
}

// fetchDescription asks for the file that describes a service, and for all
// files that this file imports.
func (c *grpcConn) fetchDescription(ctx context.Context, method, service string) (*descriptorpb.FileDescriptorSet, error) {
	files, known := &descriptorpb.FileDescriptorSet{}, map[string]bool{}
	err := c.Until(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := c.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
		if err != nil {
			return err
		}
		ask := &reflection.ServerReflectionRequest{MessageRequest: &reflection.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: service}}
		for ask != nil {
			answer := &reflection.ServerReflectionResponse{}
			if err := errors.Join(stream.SendMsg(ask), stream.RecvMsg(answer)); err != nil {
				return err
			}
			if e := answer.GetErrorResponse(); e != nil {
				return errors.New(e.ErrorMessage)
			}
			for _, b := range answer.GetFileDescriptorResponse().GetFileDescriptorProto() {
				f := &descriptorpb.FileDescriptorProto{}
				if err := proto.Unmarshal(b, f); err != nil {
					return err
				}
				if !known[f.GetName()] {
					known[f.GetName()] = true
					files.File = append(files.File, f)
				}
			}
			ask = nil
			for _, f := range files.File {
				for _, name := range f.Dependency {
					if !known[name] {
						ask = &reflection.ServerReflectionRequest{MessageRequest: &reflection.ServerReflectionRequest_FileByFilename{FileByFilename: name}}
					}
				}
			}
		}
		return nil
	})
	return files, err
}
