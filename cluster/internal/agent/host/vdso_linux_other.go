//go:build linux && !amd64

package host

import "errors"

// canPatch is false, because the functions that replace those of the vDSO exist
// only for amd64.
const canPatch = false

var errProcessor = errors.New("clocks cannot be shifted on this kind of processor")

type library struct{}

func readLibrary() (*library, error) { return nil, errProcessor }

func (*library) setClock(int, rule) (int64, bool, error) { return 0, false, errProcessor }

func (*library) hasClock(int, int64, rule) bool { return false }

func (*library) readClock(int) (int64, bool, error) { return 0, false, errProcessor }
