package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/history"
)

// logged says who made the calls in a file, and when.
type logged struct {
	format   history.Format
	clients  map[string]bool
	keys     []string // nil if unknown
	from, to time.Duration
	timeless bool
}

// checkSeparate returns an error if several files are probably one history: the logs of
// single clients, or of clients that worked at the same time. Judged alone, each of them
// could look wrong, or right. Fields in ignore are treated as missing.
func checkSeparate(ctx context.Context, files []string, timeout time.Duration, ignore ...string) error {
	if len(files) < 2 {
		return nil
	}
	seen := map[string]bool{}
	var all []logged
	for _, path := range files {
		l, ok := readLogged(ctx, path, timeout, ignore)
		if !ok {
			return nil
		}
		for client := range l.clients {
			if seen[client] {
				return nil
			}
			seen[client] = true
		}
		all = append(all, l)
	}
	for i, a := range all {
		for _, b := range all[:i] {
			// Without a common key, each file can be judged alone.
			if common := func(key string) bool { return slices.Contains(b.keys, key) }; a.format != b.format || a.keys != nil && b.keys != nil && !slices.ContainsFunc(a.keys, common) {
				continue
			}
			switch alone := len(a.clients) == 1 && len(b.clients) == 1; {
			case a.timeless || b.timeless:
				if alone {
					return errors.New("each file has one client, so the files are probably one history; want all calls in one file, with their times; else check each file alone")
				}
			case alone || a.from <= b.to && b.from <= a.to:
				return fmt.Errorf("the files have different clients, so they are probably one history; want all calls in one file, as from: cat %s | capstan check -; else check each file alone", strings.Join(files, " "))
			}
		}
	}
	return nil
}

// readLogged reads a file. ok is false if the file has no calls, or an error.
func readLogged(ctx context.Context, path string, timeout time.Duration, ignore []string) (l logged, ok bool) {
	f, err := openHistory(ctx, path, timeout, false)
	if err != nil {
		return l, false
	}
	defer f.Close()
	h, format, err := f.Read(ignore...)
	if err != nil || len(h.Events) == 0 {
		return l, false
	}
	l = logged{format: format, clients: map[string]bool{}, from: h.Start + h.Events[0].Time, to: h.Start + h.Events[len(h.Events)-1].Time, timeless: h.Timeless() && h.Start == 0 && h.Answers == nil}
	if t, err := history.NewTable(h); err == nil {
		l.keys = t.Keys
	}
	names := map[int]bool{}
	for i := range h.Events {
		if p := h.Events[i].Process; p >= 0 && !names[p] {
			names[p] = true
			name := h.Clients[p]
			if name == "" {
				name = strconv.Itoa(p)
			}
			l.clients[name] = true
		}
	}
	return l, len(l.clients) > 0 && !h.Unowned
}
