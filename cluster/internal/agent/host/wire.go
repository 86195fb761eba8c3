// Package host is the part of an agent that acts on the host of the nodes. This
// part pauses server processes or single threads, shifts their clocks, breaks their disks, and
// limits their CPU time and memory. The agent can see all processes of the
// host. The agent finds the processes of a container by the container's id, and
// does not change any other processes.
package host

// These verbs are the requests about the host that the agent serves.
const (
	// VerbProcess takes a Container and answers with its Process.
	VerbProcess = "process"
	// VerbSuspend takes a Container and stops the processes that listen at its port, with their
	// descendants. VerbContinue resumes them. Both answer with the Process.
	VerbSuspend  = "suspend"
	VerbContinue = "continue"
	// VerbHold takes a Breakpoint, and answers when a thread is Held, or the time is over.
	// VerbHeld and VerbRelease take a HoldID, and answer in the same way. VerbReleaseAll takes a Container.
	VerbHold       = "hold"
	VerbHeld       = "held"
	VerbRelease    = "release"
	VerbReleaseAll = "release-all"
	// VerbSkew takes a Skew. The answer has the type Skewed.
	VerbSkew = "skew"
	// VerbClock takes a Container and answers with its Clock.
	VerbClock = "clock"
	// VerbLimit takes Limits and applies them. VerbLimited takes a Container.
	// Both answers have the type Limited.
	VerbLimit   = "limit"
	VerbLimited = "limited"
	// VerbMount takes a Volume and mounts its file system.
	VerbMount = "mount"
	// VerbDisk takes a Disk: the state into which the agent brings the disk.
	VerbDisk = "disk"
	// VerbStall takes a Probe. If the server uses this disk, and the disk uses
	// package fusefs, all its operations pause for a moment. During the pause,
	// an operation returns only if its process is killed.
	VerbStall = "stall"
	// VerbCrash takes a Volume and discards everything that was not synced. The
	// users of the volume must be dead.
	VerbCrash = "crash"
	// VerbCommit takes a Volume and makes all its data durable, as if it were synced.
	VerbCommit = "commit"
	// VerbWipe takes a Volume and deletes all its files. The users of the
	// volume must be dead.
	VerbWipe = "wipe"
	// VerbDamage takes a Damage and causes it. The answer describes the damage,
	// with one line for each file.
	VerbDamage = "damage"
	// VerbProbe takes a Probe. The answer has the type Probed.
	VerbProbe = "probe"
)

// These folders are in the agent's container. VolumesDir contains a folder for
// each volume, with the volume's files in the subfolder _data. If a separate
// file system is mounted on a volume, its files are in a folder of the same
// name in BackDir.
const (
	VolumesDir = "/volumes"
	BackDir    = "/behind"
)

// GroupsDir is where the agent finds the host's control groups.
const GroupsDir = "/groups"

// Container identifies a server by the id of its container.
type Container struct {
	Container string `json:"container"`
	// Port is where the server listens, or 0 if that is unknown.
	Port int `json:"port,omitempty"`
}

// Process is the server process of a container. This is the oldest one that listens at its port.
// If none does, it is the first process that is no shell and no init.
type Process struct {
	// PID is the process id on the host; 0 if there is no process.
	PID int `json:"pid"`
	// Name is the kernel's name of the process, at most 15 bytes.
	Name string `json:"name"`
	// Stopped is true if a signal has stopped the process.
	Stopped bool `json:"stopped"`
}

// Breakpoint asks to hold one thread of a container, see cluster.Breakpoint.
type Breakpoint struct {
	ID        int    `json:"id"`
	Container string `json:"container"`
	Function  string `json:"function,omitempty"`
	Seed      uint64 `json:"seed"`
	Within    int64  `json:"within"` // nanoseconds
}

// Anywhere stands for a function if any thread will do that is at work.
const Anywhere = "any"

// HoldID names an earlier Breakpoint.
type HoldID struct {
	ID int `json:"id"`
}

// Held describes the thread that got to a breakpoint. It is zero if there is none.
type Held struct {
	Thread   int    `json:"thread"`
	Process  string `json:"process"`
	Function string `json:"function"`
	// Among is the number of functions from which the agent drew.
	Among int   `json:"among,omitempty"`
	For   int64 `json:"for"` // nanoseconds
	// Stopped and Ended say what the kernel reports of the thread now.
	Stopped bool `json:"stopped"`
	Ended   bool `json:"ended"`
}

// Skew is the wanted clock of a container's processes. The zero value is the
// true clock.
type Skew struct {
	Container string `json:"container"`
	// Base is the moment of the change in nanoseconds since 1970. Offset is the
	// difference from the true time at that moment.
	Base   int64 `json:"base"`
	Offset int64 `json:"offset"`
	// Drift is how many seconds the clock gains per second.
	Drift float64 `json:"drift"`
}

// Skewed is the number of processes with the wanted clock.
type Skewed struct {
	Processes int `json:"processes"`
}

// Clock describes the clock that a container's server process reads.
type Clock struct {
	Process
	// Offset is the difference from the true time in nanoseconds.
	Offset int64 `json:"offset"`
	// This field is true if the process has the kernel's own clock.
	True bool `json:"true"`
}

// Limits are the wanted limits for the CPU time and memory of a container. A
// zero value means the original limit.
type Limits struct {
	Container string  `json:"container"`
	CPUs      float64 `json:"cpus,omitempty"`
	Memory    int64   `json:"memory,omitempty"` // bytes
}

// Limited contains the limits in force for a container; 0 means no limit.
type Limited struct {
	CPUs   float64 `json:"cpus"`
	Memory int64   `json:"memory"`
	// Squeezes counts how often the memory reached its limit. It is 0 on cgroup v1.
	Squeezes uint64 `json:"squeezes,omitempty"`
}

// Backing is the storage of a volume.
type Backing string

// A volume has one of these backings. A plain volume is a folder of the engine.
const (
	Plain Backing = "plain"
	Loop  Backing = "loop" // a separate ext4 file system on a loop device
	FUSE  Backing = "fuse" // package fusefs
)

// Volume is a data volume of a node.
type Volume struct {
	Name    string  `json:"name"`
	Backing Backing `json:"backing"`
	// Size is the size in bytes of a separate ext4 file system.
	Size int64 `json:"size,omitempty"`
}

// Disk is the wanted state of a volume's disk.
type Disk struct {
	Volume      string  `json:"volume"`
	ReadOnly    bool    `json:"readOnly,omitempty"`
	Full        bool    `json:"full,omitempty"`
	Delay       int64   `json:"delay,omitempty"` // nanoseconds
	ReadErrors  float64 `json:"readErrors,omitempty"`
	WriteErrors float64 `json:"writeErrors,omitempty"`
	SyncErrors  float64 `json:"syncErrors,omitempty"`
}

// Damage describes damage to files of a volume, see cluster.Damage.
type Damage struct {
	Volume   string `json:"volume"`
	Files    string `json:"files"`
	Flips    int    `json:"flips"`
	Truncate int64  `json:"truncate"`
	Seed     uint64 `json:"seed"`
}

// A Probe is a request to write, sync and read a small file. The file is
// accessed through the server process's own mount at Target, or through the
// volume if there is no such process.
type Probe struct {
	Volume    string `json:"volume"`
	Container string `json:"container"`
	Target    string `json:"target"`
}

// Probed is the result of a Probe. Probed contains the duration of each
// operation in nanoseconds, and the error if an operation failed.
type Probed struct {
	Write int64  `json:"write"`
	Sync  int64  `json:"sync"`
	Read  int64  `json:"read"`
	Err   string `json:"err,omitempty"`
	// Met counts how often each fault has affected the server's operations so
	// far. The keys are the texts of the errors, and "delay". Met is empty if
	// faults are not counted.
	Met map[string]int64 `json:"met,omitempty"`
}
