package cluster

import "io"

// NodeSpec describes one node.
type NodeSpec struct {
	// Name is the node's host name and DNS alias.
	Name string
	// Ports are published on the engine's loopback interface. The first one is the server's.
	Ports []int
	// Server is the container that joins the holder's network. Server is nil
	// for a bare node, which has only a holder.
	Server *Server
}

// Server is the container of the system under test.
type Server struct {
	// Name is the name of the program, e.g. "postgres". Name is also the name
	// of the log file.
	Name string
	// Image must be one that the engine has, or can pull.
	Image           string
	User            string
	Env             []string
	Entrypoint, Cmd []string
	// Files are copied into the container before its first start.
	Files []File
	// Volumes are the paths at which volumes are mounted. The volumes are
	// removed with the run.
	Volumes []string
	// OtherVolumes counts the entries at the end of Volumes that hold no data. Disk damage skips them.
	OtherVolumes int
	// StopSignal is the signal for a graceful shutdown, e.g. "SIGINT". If
	// StopSignal is empty, the stop signal of the image is used.
	StopSignal string
	// Faketime is the file that libfaketime reads, as set by
	// FAKETIME_TIMESTAMP_FILE. Faketime is empty for images without
	// libfaketime.
	Faketime string
	// Memory (in bytes) and CPUs are the limits of the container. 0 means no
	// limit.
	Memory int64
	CPUs   float64
	// ShmSize is the size of /dev/shm in bytes; 0 is the engine's default.
	ShmSize int64
}

// File is a file to be copied into a container.
type File struct {
	Path    string
	Mode    int64
	Content []byte
	// Source, if set, is used instead of Content. Source is read while the file
	// is copied, so it may be large.
	Source *io.SectionReader
}
