package host

import "time"

// entryTime is how long a new process may take to enter its container's control
// group. During this time, the table looks for the container of the process at
// each update. Later, the table looks for the container again only if the last
// result is older than entryTime.
const entryTime = time.Second

// processTable caches which processes belong to the containers with shifted
// clocks. To check every process of a host each time would take milliseconds.
type processTable map[int]*processRecord

type processRecord struct {
	first, looked time.Time
	container     string // empty if the container's clock is not shifted
	clock         int64  // address of its vDSO if capstan shifted its clock; 0 if unknown
}

// updateTable adds new processes to the table, and removes those that have
// ended. Unless thorough is true, updateTable skips the processes whose cached
// result is still valid.
func (c processTable) updateTable(containers []string, now time.Time, thorough bool) error {
	pids, err := listPIDs()
	if err != nil {
		return err
	}
	first := now
	if len(c) == 0 {
		first = now.Add(-entryTime) // in the first update, no process counts as new
	}
	alive := map[int]bool{}
	for _, pid := range pids {
		alive[pid] = true
		p := c[pid]
		if p == nil {
			p = &processRecord{first: first}
			c[pid] = p
		}
		if fresh := now.Sub(p.first) < entryTime; thorough || fresh || now.Sub(p.looked) > entryTime {
			p.looked, p.container = now, owner(pid, containers)
		}
	}
	for pid := range c {
		if !alive[pid] {
			delete(c, pid)
		}
	}
	return nil
}

func owner(pid int, containers []string) string {
	for _, id := range containers {
		if belongsTo(pid, id) {
			return id
		}
	}
	return ""
}
