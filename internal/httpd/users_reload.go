package httpd

import (
	"bytes"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"barnabas/internal/security/credentials/keystore"
)

const (
	reloadInterval = 500 * time.Millisecond
	// settleTime is how long a file must stay the same before it is loaded. A program that rewrites a
	// file in place empties it first, and that looks like the removal of all users.
	settleTime = 2 * time.Second
)

// reloadState is what Users knows about its file. Several listeners may follow the same Users.
type reloadState struct {
	mu     sync.Mutex
	loaded []byte // the text of the users in use
	// seen is the result of the last reading, which has been the same from since on.
	seen    reading
	since   time.Time
	handled bool // seen has been loaded or reported
}

// reading is the text of the file, or why it cannot be read.
type reading struct{ text, failure string }

// follow reloads the file until stop is closed.
func (u *Users) follow(stop <-chan struct{}, log *slog.Logger) {
	ticks := time.Tick(reloadInterval)
	for {
		select {
		case <-stop:
			return
		case now := <-ticks:
			u.reload(now, log)
		}
	}
}

// reload reads the file, and loads a text that has settled. It reports each broken text once.
func (u *Users) reload(now time.Time, log *slog.Logger) {
	state := &u.reloading
	state.mu.Lock()
	defer state.mu.Unlock()
	text, err := keystore.ReadFile(u.path)
	current := reading{text: string(text)}
	if err != nil {
		current.failure = err.Error()
	}
	if current != state.seen || state.since.IsZero() {
		state.seen = current
		state.since = now
		state.handled = err == nil && bytes.Equal(text, state.loaded)
	}
	if state.handled || now.Sub(state.since) < settleTime {
		return
	}
	state.handled = true
	if err == nil && isCutOff(text, state.loaded) {
		err = fmt.Errorf("%s ends in the middle of a line; if that is intended, add a line break", u.path)
	}
	if err == nil {
		err = u.load(text)
	}
	if err != nil {
		log.Error("the file of users cannot be reloaded, so the previous users stay valid", "error", err)
		return
	}
	log.Info("reloaded the file of users", "file", u.path, "users", len(*u.byName.Load()))
}

// isCutOff reports whether text is the beginning of an earlier one up to the middle of a line, as a full
// disk leaves it. Loading it would make the beginning of a password valid.
func isCutOff(text, earlier []byte) bool {
	rest, isPrefix := bytes.CutPrefix(earlier, text)
	if !isPrefix || len(text) == 0 || len(rest) == 0 {
		return false
	}
	return !isLineBreak(text[len(text)-1]) && !isLineBreak(rest[0])
}

func isLineBreak(c byte) bool { return c == '\n' || c == '\r' }
