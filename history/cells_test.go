package history

import (
	"encoding/csv"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "history")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// valuesOf returns the values of the acknowledgements in a table.
func valuesOf(t *testing.T, table string) string {
	t.Helper()
	h, _, err := Open(fileWith(t, table))
	if err != nil {
		t.Fatalf("%s: %v", table, err)
	}
	var values []string
	for _, e := range h.Events {
		if e.Kind == OK {
			values = append(values, string(e.Value))
		}
	}
	return strings.Join(values, " ")
}

func TestCellsOfPythonAndSpreadsheets(t *testing.T) {
	for cell, want := range map[string]string{
		"1.0": "1", "-0.0": "0", "10.00": "10", "2.5": "2.5", "2.50": "2.5", "1e-05": "0.00001", "1e+16": "10000000000000000",
		"True": "true", "TRUE": "true", "False": "false", "FALSE": "false", "None": "null", "nan": "null", "<NA>": "null",
		"[1.0, None, True]": "[1,null,true]", "(1, 2)": "[1,2]", "(1,)": "[1]", "()": "[]", "set()": "[]", "{3, 4}": "[3,4]",
		`['a', "it's", 'x\n\xe9']`: `["a","it's","x\né"]`, "{'b': (1, 2), 3: {}}": `{"3":{},"b":[1,2]}`,
		"[np.int64(5), np.float64(1.0)]": "[5,1]", "[('r', 1, None)]": `[["r",1,null]]`,
		// These stay texts.
		"1e5": `"1e5"`, "007": `"007"`, "01.0": `"01.0"`, "1.2.0": `"1.2.0"`, "1.": `"1."`, "(1)": `"(1)"`, "(none)": `"(none)"`,
		"[a, b]": `"[a, b]"`, "[1 2]": `"[1 2]"`, "{1: 2, 3}": `"{1: 2, 3}"`, "['a'": `"['a'"`, "(1, 2) x": `"(1, 2) x"`, "'a'": `"'a'"`,
		`"1.0"`: `"1.0"`, "Truer": `"Truer"`, "1,0": `"1,0"`,
	} {
		var table strings.Builder
		rows := [][]string{{"client", "op", "value", "start", "end", "status"}, {"a", "read", cell, "1", "2", "ok"}}
		if err := csv.NewWriter(&table).WriteAll(rows); err != nil {
			t.Fatal(err)
		}
		if got := valuesOf(t, table.String()); got != want {
			t.Errorf("the cell %s is %s, want %s", cell, got, want)
		}
	}
}

func TestOtherRowsShowThatCellsAreTexts(t *testing.T) {
	for name, c := range map[string]struct{ rows, want string }{
		"versions":           {"write;1.10|write;1.1|write;2.0", `"1.10" 1.1 2`},
		"prices":             {"write;1.10|write;1.25", `1.1 1.25`},
		"quoted in a list":   {`add;1.5|add;True|read;"[""1.5"",""True""]"`, `"1.5" "True" ["1.5","True"]`},
		"quoted by Python":   {`add;1.0|read;['1.0']`, `"1.0" ["1.0"]`},
		"None is written":    {"enqueue;None|dequeue;None|enqueue;True", `"None" "None" true`},
		"pairs without keys": {"write;(1, 2)|read;(1, 2)", `"(1, 2)" "(1, 2)"`},
		"thousands":          {"write;1.000|write;1,000|write;1,0", `"1.000" "1,000" 1`},
	} {
		table := "op;value;client;start;end;status\n"
		for i, row := range strings.Split(c.rows, "|") {
			table += row + ";a;" + "135"[i:i+1] + ";" + "246"[i:i+1] + ";ok\n"
		}
		if got := valuesOf(t, table); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestTableOfPandas(t *testing.T) {
	const table = `,Unnamed: 0,client,op,key,value,start,end,status,error
0,0,1.0,write,7.0,3.0,1.0,2.0,ok,None
1,1,1,read,7,3,3.0,4.0,ok,nan
2,2,2.0,write,7.0,4.0,5.0,NaN,None,timeout
3,3,3.0,write,7.0,5.0,6.0,-1.0,info,
`
	if got, want := valuesOf(t, table), "[7,3] [7,3]"; got != want {
		t.Errorf("the values are %s, want %s", got, want)
	}
	h, _, _ := Open(fileWith(t, table))
	if len(h.Events) != 6 || len(h.Clients) > 0 || h.Events[0].Process != 1 || h.Events[1].Err != "" {
		t.Errorf("got %+v, want 6 events of numbered clients, the first call without an error", h)
	}
}
