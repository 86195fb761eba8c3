package recorded

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"

	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
)

// ReadVersionOrders reads a file for Options.Registers. The file has an object
// that maps each key to its values in order. The keys of the object are JSON
// values: the text "5" is written "\"5\"", and the number 5 is written "5".
func ReadVersionOrders(file string) (map[string][]string, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("read orders of versions: %w", err)
	}
	defer f.Close()
	orders, err := versionOrders(f)
	if err != nil {
		return nil, fmt.Errorf("read orders of versions from %s: %w", file, err)
	}
	return orders, nil
}

func versionOrders(r io.Reader) (map[string][]string, error) {
	b, err := io.ReadAll(io.LimitReader(r, history.MaxLine+1))
	if err != nil {
		return nil, err
	}
	if len(b) > history.MaxLine {
		return nil, fmt.Errorf("the file has more than %d MiB", history.MaxLine>>20)
	}
	b = bytes.TrimPrefix(b, []byte("\ufeff"))
	const want = `want an object like {"5":[1,2,3]}`
	var all map[string][]json.RawMessage
	if err := json.Unmarshal(b, &all); err != nil {
		return nil, fmt.Errorf("%s: %w", want, err)
	}
	if all == nil {
		return nil, errors.New("got null, " + want)
	}
	// The map has lost a key that stands twice, so the members are read one by one.
	d, orders := json.NewDecoder(bytes.NewReader(b)), map[string][]string{}
	_, err = d.Token()
	for err == nil && d.More() {
		if err := addOrder(orders, d); err != nil {
			return nil, fmt.Errorf("%w (line %d)", err, 1+bytes.Count(b[:d.InputOffset()], []byte("\n")))
		}
	}
	return orders, err
}

// addOrder reads a key with its values.
func addOrder(orders map[string][]string, d *json.Decoder) error {
	name, err := d.Token()
	if err != nil {
		return err
	}
	key, err := history.Canonical([]byte(name.(string)))
	if err != nil || !json.Valid(key) {
		key, _ = json.Marshal(name) // a text always has an encoding
	}
	if _, twice := orders[string(key)]; twice {
		return errTwoOrders(string(key))
	}
	var values []json.RawMessage
	if err := d.Decode(&values); err != nil {
		return err
	}
	if values == nil {
		return fmt.Errorf("key %s has null; want a list of its values, the oldest first", key)
	}
	order, seen := []string{}, map[string]bool{}
	for _, v := range values {
		v, err = history.Canonical(v)
		if err != nil {
			return fmt.Errorf("key %s: %w", key, err)
		}
		if string(v) == "null" && len(order) > 0 {
			return fmt.Errorf("key %s has null after another value; want null only as the initial value", key)
		}
		if seen[string(v)] {
			return fmt.Errorf("key %s has the value %.60s twice; want each value once, the oldest first", key, v)
		}
		seen[string(v)] = true
		order = append(order, string(v))
	}
	orders[string(key)] = order
	return nil
}

func errTwoOrders(key string) error {
	return fmt.Errorf("key %.60s has two orders; want all its values in one list, the oldest first", key)
}

// matchOrders returns the orders of versions with the keys as the log has them. In the
// file of the orders, every key is a text, so 5 can also mean "5". The error names a key
// or a value that the check would ignore.
func (o Options) matchOrders(l *txn.Log) (map[string][]string, error) {
	orders := o.Registers.Orders
	if orders == nil {
		return nil, nil
	}
	written := o.versionsByKey(l)
	out := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(orders)) {
		key := name
		if other := otherForm(name); written[key] == nil && written[other] != nil {
			key = other
		}
		if written[key] == nil {
			return nil, fmt.Errorf("--version-orders has the key %s, which no transaction uses", name)
		}
		if _, twice := out[key]; twice {
			return nil, fmt.Errorf("--version-orders: %w", errTwoOrders(key))
		}
		for _, v := range orders[name] {
			switch other := otherForm(v); {
			case written[key][v]:
			case written[key][other]:
				return nil, fmt.Errorf("--version-orders has %s for key %s, but the history has %s; want the same form", v, name, other)
			default:
				return nil, fmt.Errorf("--version-orders has %.60s for key %s, which no transaction wrote; "+
					"want only values of this history, or name the initial value with --init", v, name)
			}
		}
		out[key] = orders[name]
	}
	return out, nil
}

// versionsByKey returns the values that each key can have had.
func (o Options) versionsByKey(l *txn.Log) map[string]map[string]bool {
	var initial map[string]json.RawMessage
	_ = json.Unmarshal([]byte(o.Init), &initial) // otherwise it is one value for all keys
	versions := map[string]map[string]bool{}
	for _, key := range l.Keys {
		versions[key] = map[string]bool{"null": true, o.Init: true, string(initial[key]): true, string(initial[otherForm(key)]): true}
	}
	for _, m := range l.Mops {
		if m.Fun.Writes() {
			versions[l.Keys[m.Key]][l.FormatValue(m.Value)] = true
		}
	}
	return versions
}

// otherForm returns the number 5 for the text "5", and the text for any other value.
func otherForm(v string) string {
	var text string
	if json.Unmarshal([]byte(v), &text) == nil {
		return text
	}
	return strconv.Quote(v)
}
