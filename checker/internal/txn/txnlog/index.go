package txnlog

// NumberIndex maps numbers to positions, and is fast for small numbers.
type NumberIndex struct {
	pages []*page         // for numbers below smallest
	large map[int64]int32 // for all others
}

// page holds the positions for 1024 consecutive numbers. Each entry is 1 + the
// position.
type page [1 << 10]int32

const smallest = 1 << 20

// Get returns the position of a number, and whether it has one.
func (x *NumberIndex) Get(n int64) (int32, bool) {
	if uint64(n) >= smallest {
		at, ok := x.large[n]
		return at, ok
	}
	in := int(n) / len(page{})
	if in >= len(x.pages) || x.pages[in] == nil {
		return 0, false
	}
	at := x.pages[in][int(n)%len(page{})]
	return at - 1, at > 0
}

// Set gives a number a position, which must not be negative.
func (x *NumberIndex) Set(n int64, at int32) {
	if uint64(n) >= smallest {
		if x.large == nil {
			x.large = map[int64]int32{}
		}
		x.large[n] = at
		return
	}
	in := int(n) / len(page{})
	if more := in + 1 - len(x.pages); more > 0 {
		x.pages = append(x.pages, make([]*page, more)...)
	}
	if x.pages[in] == nil {
		x.pages[in] = new(page)
	}
	x.pages[in][int(n)%len(page{})] = at + 1
}
