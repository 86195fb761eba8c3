package recorded

import (
	"testing"

	"github.com/capstan-dev/capstan/internal/transcript"
)

func TestInitHasItsOwnProcess(t *testing.T) {
	_, h, err := Options{Init: "[1]"}.begin(Model{Name: "stack"}, transcript.Parse(t, "4 invoke pop\n4 ok pop 1"))
	if err != nil || len(h.Events) != 4 || h.Events[0].Process != 5 || h.Clients[5] != "--init" {
		t.Errorf("%+v, %v", h, err)
	}
}
