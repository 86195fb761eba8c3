package pod

import "github.com/capstan-dev/capstan/cluster"

// These are the requests that the supervisor serves.
const (
	// VerbPut takes a File and writes it.
	VerbPut = "server.put"
	// VerbHosts takes lines for /etc/hosts.
	VerbHosts = "server.hosts"
	// VerbStart takes a Server and starts it, unless it runs.
	VerbStart = "server.start"
	// VerbEnter takes the cluster.State Running, Paused, Suspended or Dead, and
	// answers when a server that has started is in this state.
	VerbEnter = "server.enter"
	// VerbStop shuts the server down gracefully.
	VerbStop = "server.stop"
	// VerbStatus answers with the Status.
	VerbStatus = "server.status"
	// VerbWipe takes a list of folders and empties them.
	VerbWipe = "server.wipe"
	// VerbLog takes an offset and answers with the next bytes of the server's log.
	// A negative offset counts from the end.
	VerbLog = "server.log"
)

// LogChunk is the size of a full answer to VerbLog.
const LogChunk = 1 << 20

// Folder is where the supervisor has its program and the server's log.
const Folder = "/.capstan"

// File is a file for the server.
type File struct {
	Path    string
	Mode    int64
	Content []byte
}

// Server says how to run a server.
type Server struct {
	Command, Env []string
	// User is a name or a number. Empty means root.
	User string
	// StopSignal is a name like SIGINT. Empty means SIGTERM.
	StopSignal string
	// Folders are created if the image lacks them.
	Folders []string
	// Port is where it listens, or 0 if that is unknown.
	Port int
}

// Status is the state of a server.
type Status struct {
	State cluster.State
	// End says how a dead server ended. Unasked is true if no request ended it.
	End     string
	Unasked bool
	// Code is its exit code or, as in a shell, its signal plus 128.
	Code int
}
