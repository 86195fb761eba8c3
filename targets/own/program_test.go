//go:build unix

package own_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/targets/own"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// Only n2 leads, and only the leader takes the setup.
const preparingProgram = `echo ready
while read -r request; do
	echo "$CAPSTAN_NAME $request $CAPSTAN_NODES" >>asked
	case "$CAPSTAN_NAME $request" in
	n1*setup*) echo '{"fail": "no leader"}' ;;
	n1*leader*) echo '{"ok": false}' ;;
	*) echo '{"ok": true}' ;;
	esac
done
`

func TestProgramPreparesTheSystem(t *testing.T) {
	dir := filepath.Dir(write(t, "client.sh", preparingProgram))
	path := filepath.Join(dir, "kv.yaml")
	const text = "endpoints: [http://127.0.0.1:1, http://127.0.0.1:2]\nclient: sh client.sh\nworkloads: ids\nready: client\nsetup: client\nleader: client\ncleanup: client\n"
	targettest.Must(t, os.WriteFile(path, []byte(text), 0o600))
	target, err := own.ReadFile(path)
	targettest.Must(t, err)
	sys, err := target.Start(t.Context(), targettest.Request(t, target, ""))
	targettest.Must(t, err)
	targettest.Must(t, sys.Ready(targettest.Within(t, 2*time.Minute)))
	targettest.Must(t, sys.Close(context.Background()))
	asked, err := os.ReadFile(filepath.Join(dir, "asked"))
	targettest.Must(t, err)
	rest := string(asked)
	for _, step := range []string{"n2 ready", "n1 setup", "n2 setup", "n1 leader", "n2 leader", "n1 cleanup"} {
		node, f, _ := strings.Cut(step, " ")
		var found bool
		_, rest, found = strings.Cut(rest, fmt.Sprintf("%s {\"f\":%q} 127.0.0.1:1,127.0.0.1:2\n", node, f))
		if !found {
			t.Fatalf("%s is missing, or too early, in:\n%s", step, asked)
		}
	}
}
