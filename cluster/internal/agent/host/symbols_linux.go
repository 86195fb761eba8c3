package host

import (
	"bytes"
	"cmp"
	"debug/elf"
	"encoding/binary"
	"io"
	"regexp"
	"slices"
	"strings"
)

// The server controls its program. Package debug/elf is not made for hostile files, so
// this file reads the few tables itself, within these limits.
const (
	maxHeaders   = 1 << 10
	maxSection   = 128 << 20
	maxFunctions = 1 << 19
	maxName      = 300
)

// function is a piece of a program's code, at the addresses that the file names.
type function struct {
	name       string
	start, end uint64
}

// program is the table of functions of an executable. It is empty if the file has none, or is damaged.
type program struct {
	entry     uint64
	isGo      bool
	functions []function // in the order of their addresses
}

type section struct {
	elf.Section64
	name string
}

type elfFile struct {
	r        io.ReaderAt
	sections []section
}

func readProgram(r io.ReaderAt) *program {
	var h elf.Header64
	err := binary.Read(io.NewSectionReader(r, 0, 64), binary.LittleEndian, &h)
	if err != nil || string(h.Ident[:6]) != elf.ELFMAG+"\x02\x01" || h.Shnum > maxHeaders || h.Shstrndx >= h.Shnum {
		return &program{}
	}
	headers := make([]elf.Section64, h.Shnum)
	if binary.Read(io.NewSectionReader(r, int64(h.Shoff), 64*maxHeaders), binary.LittleEndian, headers) != nil {
		return &program{}
	}
	f := elfFile{r: r}
	names := f.content(section{Section64: headers[h.Shstrndx]})
	for _, s := range headers {
		f.sections = append(f.sections, section{s, names.text(uint64(s.Name))})
	}
	p := &program{entry: h.Entry, functions: f.goFunctions()}
	p.isGo = len(p.functions) > 0
	for _, name := range []string{".symtab", ".dynsym"} {
		if len(p.functions) == 0 {
			p.functions = f.symbols(f.section(name))
		}
	}
	p.functions = slices.DeleteFunc(p.functions, func(f function) bool { return !isPlainName(f.name) || f.end <= f.start })
	slices.SortStableFunc(p.functions, func(a, b function) int { return cmp.Compare(a.start, b.start) })
	return p
}

func (f elfFile) section(name string) section {
	if i := slices.IndexFunc(f.sections, func(s section) bool { return s.name == name }); i >= 0 {
		return f.sections[i]
	}
	return section{}
}

func (f elfFile) content(s section) table {
	if s.Size > maxSection {
		return nil
	}
	b := make([]byte, s.Size)
	n, _ := f.r.ReadAt(b, int64(s.Off)) // a short table has fewer functions
	return b[:n]
}

// table is a part of a file. Beyond its end, it reads as zeros.
type table []byte

func (t table) from(at uint64) table { return t[min(at, uint64(len(t))):] }

func (t table) number(at, size uint64) uint64 {
	var b [8]byte
	copy(b[:size], t.from(at))
	return binary.LittleEndian.Uint64(b[:])
}

func (t table) text(at uint64) string {
	t = t.from(at)
	return string(t[:max(0, bytes.IndexByte(t[:min(len(t), maxName)], 0))])
}

func (f elfFile) symbols(s section) (all []function) {
	if s.Size == 0 || int64(s.Link) >= int64(len(f.sections)) {
		return nil
	}
	names := f.content(f.sections[s.Link])
	for t := f.content(s); len(t) >= elf.Sym64Size && len(all) < maxFunctions; t = t[elf.Sym64Size:] {
		if start := t.number(8, 8); elf.ST_TYPE(t[4]) == elf.STT_FUNC && t.number(6, 2) != uint64(elf.SHN_UNDEF) {
			all = append(all, function{names.text(t.number(0, 4)), start, start + t.number(16, 8)})
		}
	}
	return all
}

// These bytes begin the table of functions of a 64-bit program, since the release of Go in their name.
const (
	go120 = "\xf1\xff\xff\xff\x00\x00\x01\x08"
	go118 = "\xf0\xff\xff\xff\x00\x00\x01\x08"
	go116 = "\xfa\xff\xff\xff\x00\x00\x01\x08"
	go12  = "\xfb\xff\xff\xff\x00\x00\x01\x08"
)

// goFunctions reads the table that Go's runtime needs for its tracebacks, and that no tool strips.
// A C linker may have merged it into another section.
func (f elfFile) goFunctions() []function {
	for _, name := range []string{".gopclntab", ".data.rel.ro.gopclntab", ".data.rel.ro"} {
		t := f.content(f.section(name))
		for _, magic := range []string{go120, go118, go116, go12} {
			if i := bytes.Index(t, []byte(magic)); i >= 0 && (i == 0 || name == ".data.rel.ro") {
				return f.readGoTable(t[i:], magic)
			}
		}
	}
	return nil
}

func (f elfFile) readGoTable(t table, magic string) (all []function) {
	word := func(i uint64) uint64 { return t.number(8+8*i, 8) }
	names, records, index, size, base := t, t, t.from(16), uint64(8), uint64(0)
	switch magic {
	case go116:
		names, records, index = t.from(word(2)), t.from(word(6)), t.from(word(6))
	case go118, go120:
		const textOfModule = 22 * 8 // since Go 1.26, only runtime.moduledata says where the code begins
		names, records, index, size = t.from(word(3)), t.from(word(7)), t.from(word(7)), 4
		base = cmp.Or(word(2), f.content(f.section(".go.module")).number(textOfModule, 8), f.section(".text").Addr)
	}
	for i := range min(word(0), maxFunctions, uint64(len(index))/(2*size)) {
		row := index.from(2 * size * i)
		name := names.text(records.number(row.number(size, size)+size, 4))
		all = append(all, function{plainGoName(name), base + row.number(0, size), base + row.number(2*size, size)})
	}
	return all
}

var goPunctuation = regexp.MustCompile(`\[.*\]|[(*)]`)

// plainGoName turns pkg.(*Tree[int]).Get into pkg.Tree.Get, which can be the argument of a fault.
func plainGoName(name string) string {
	if !strings.ContainsAny(name, "[(") {
		return name
	}
	return goPunctuation.ReplaceAllString(name, "")
}

func isPlainName(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(r rune) bool {
		return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || strings.ContainsRune("_./-%$~", r))
	})
}

// nameAt returns the name of the function that contains an address, or "".
func (p *program) nameAt(address uint64) string {
	i, found := slices.BinarySearchFunc(p.functions, address, func(f function, a uint64) int { return cmp.Compare(f.start, a) })
	if !found {
		i--
	}
	if i < 0 || address >= p.functions[i].end {
		return ""
	}
	return p.functions[i].name
}

// starts returns the addresses of the functions with a name. The name may lack the folders of a package.
func (p *program) starts(name string) (all []uint64) {
	short := "/" + name
	for _, f := range p.functions {
		if f.name == name || strings.HasSuffix(f.name, short) {
			all = append(all, f.start)
		}
	}
	return all
}

// plumbing matches the functions of Go's own library, of common libraries for transport, logs and
// metrics, and of generated messages. They do not decide what a server stores.
var plumbing = regexp.MustCompile(`^(archive|bufio|bytes|cmp|compress|container|context|crypto|encoding|errors|expvar|fmt|hash|internal|io|` +
	`iter|log|maps|math|mime|net|os|path|reflect|regexp|runtime|slices|sort|strconv|strings|sync|syscall|text|time|type|unicode|unique|` +
	`vendor|weak)[./]|^[^.]*$|^(google\.)?golang\.org/|^go\.(uber\.org|opentelemetry\.io)/|` +
	`^github\.com/(beorn7|cespare|gogo|golang|grpc-ecosystem|klauspost|prometheus|sirupsen|soheilhy)/|pb\.[^/]*$|\.gowrap\d+$`)

// isOwn returns true if a function is worth a breakpoint that nobody has asked for by name.
func (p *program) isOwn(name string) bool {
	return name != "" && !(p.isGo && plumbing.MatchString(name))
}
