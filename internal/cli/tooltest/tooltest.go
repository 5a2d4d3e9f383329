package tooltest

import (
	"bytes"
	"context"
	"encoding/binary"
	"strings"
	"unicode/utf16"

	"barnabas/internal/cli/tool"
)

// Call runs a tool without a cluster.
func Call(run func([]string, tool.IO) int, args ...string) (stdout, stderr string, exit int) {
	var out, errs bytes.Buffer
	exit = run(args, tool.IO{Context: context.Background(), Stdin: strings.NewReader(""), Stdout: &out, Stderr: &errs})
	return out.String(), errs.String(), exit
}

func EncodeUTF16(text string, order binary.AppendByteOrder) (data []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return data
}

// CallLine runs a tool without a cluster.
func CallLine(f func([]string, tool.IO) int, line string) (stdout, stderr string, exit int) {
	return Call(f, strings.Fields(line)...)
}

// watched tells when a text has been written.
type watched struct {
	text    string
	Written bytes.Buffer
	Seen    chan struct{}
}

func Watch(text string) *watched { return &watched{text: text, Seen: make(chan struct{})} }

func (w *watched) Write(p []byte) (int, error) {
	before := strings.Contains(w.Written.String(), w.text)
	n, err := w.Written.Write(p)
	if !before && strings.Contains(w.Written.String(), w.text) {
		close(w.Seen)
	}
	return n, err
}
