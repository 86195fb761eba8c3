package faultkinds

import (
	"strings"

	"github.com/capstan-dev/capstan/nemesis"
)

// InText returns the words of a fault's text that are no arguments: the names of its kinds,
// and the delays between its steps. It is for callers that have no catalog to parse the text with.
func InText(text string) (words []string) {
	for text != "" {
		end := strings.IndexAny(text, " \t+,():")
		if end < 0 {
			return append(words, text)
		}
		word, next := text[:end], text[end]
		text = text[end+1:]
		if word != "" {
			words = append(words, word)
		}
		switch {
		case next == ':':
			text = skipTo(text, " \t+,)")
		case next == '(' && word != nemesis.Mix().Name:
			text = skipTo(text, ")")
		}
	}
	return words
}

func skipTo(text, chars string) string {
	if i := strings.IndexAny(text, chars); i >= 0 {
		return text[i:]
	}
	return ""
}
