package history_test

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/transcript"
)

var errDevice = errors.New("the device is broken")

type brokenDevice struct{}

func (brokenDevice) Read([]byte) (int, error)  { return 0, errDevice }
func (brokenDevice) Write([]byte) (int, error) { return 0, errDevice }

// TestEDNEndsAnywhere checks that no beginning of an operation counts as a whole one.
func TestEDNEndsAnywhere(t *testing.T) {
	const text = `#some.Op{:process 0, #_ :gone :type :ok, :f :read :value [#{1} \a "\n\u00e9" #tag {:k (nil)} 12N]}`
	if _, err := history.ReadEDN(strings.NewReader(text)); err != nil {
		t.Fatal(err)
	}
	for at := 1; at < len(text); at++ {
		if _, err := history.ReadEDN(strings.NewReader(text[:at])); err == nil {
			t.Errorf("%s: no error", text[:at])
		}
		if _, err := history.ReadEDN(io.MultiReader(strings.NewReader(text[:at]), brokenDevice{})); !errors.Is(err, errDevice) {
			t.Errorf("%s, and then a broken device: %v", text[:at], err)
		}
	}
}

func TestFailedWritesAreTold(t *testing.T) {
	for name, write := range map[string]func(io.Writer, *history.History) error{"JSON": history.Write, "EDN": history.WriteEDN} {
		for _, size := range []int{1, 1 << 17} {
			if err := write(brokenDevice{}, transcript.Parse(t, `0 ok read "`+strings.Repeat("x", size)+`"`)); !errors.Is(err, errDevice) {
				t.Errorf("%s, %d bytes: %v", name, size, err)
			}
		}
		if err := write(io.Discard, transcript.Parse(t, "0 ok read [1")); err == nil {
			t.Errorf("%s: a broken value was written", name)
		}
	}
}

func TestCallsWithAndWithoutKeys(t *testing.T) {
	h := transcript.Parse(t, "0 invoke read [1,null]\n0 ok read [1,2]\n0 invoke write 2\n0 ok write 2")
	_, ofTable := history.NewTable(h)
	_, ofCalls := history.Calls[any, any](h)
	for _, err := range []error{ofTable, ofCalls} {
		if err == nil || !strings.Contains(err.Error(), "it has no key") {
			t.Errorf("got %v", err)
		}
	}
}
