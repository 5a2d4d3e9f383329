package apache

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
)

// journal holds the latest result of each method. It appends each to a file, from which an interrupted run continues.
type journal struct {
	mu      sync.Mutex
	file    *os.File          // guarded by mu
	results map[string]result // guarded by mu
	err     error             // guarded by mu; of the writes
}

func openJournal(path string) (*journal, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	j := &journal{file: file, results: map[string]result{}}
	text, err := io.ReadAll(file)
	for line := range strings.Lines(string(text)) {
		r, parseErr := parseResult(strings.TrimSuffix(line, "\n"))
		j.results[r.name] = r
		err = errors.Join(err, parseErr)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return j, nil
}

func (j *journal) record(r result) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.results[r.name] = r
	_, err := fmt.Fprintln(j.file, r)
	j.err = errors.Join(j.err, err)
}

// latest returns the latest result of a method. Its status is empty if the method has not run.
func (j *journal) latest(className, method string) result {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.results[className+"."+method]
}

func (j *journal) close() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return errors.Join(j.err, j.file.Close())
}
