package mongoconn

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
)

// opener opens a cursor on the server.
type opener func(context.Context, StreamOptions) (cursor, error)

// bridge is a cursor that can start after an event which its pipeline or scope excludes, as after a
// user has narrowed them (invariant 5). The server reports that in the same way as a token from
// another deployment, at the first later event that matches.
type bridge struct {
	cursor
	open    opener
	options StreamOptions
	// settled is set once the server has accepted the token, or the cursor has been replaced.
	settled bool
	// floor is the token while a cursor that started at its time has not passed it.
	floor bson.Raw
}

// bridged opens a cursor that is a bridge, if it has a token.
func (open opener) bridged(ctx context.Context, o StreamOptions) (cursor, error) {
	first, err := open(ctx, o)
	if len(o.After) == 0 || (err != nil && !tokenNotFound(err)) {
		return first, err
	}
	b := &bridge{cursor: first, open: open, options: o}
	if err != nil {
		b.cursor, err = b.cross(ctx, o.After, err)
	}
	return b, err
}

func tokenNotFound(err error) bool {
	return Code(err) == 280 && strings.Contains(strings.ToLower(err.Error()), "resume token was not found")
}

func (b *bridge) next(ctx context.Context) (bson.Raw, error) {
	for {
		event, err := b.cursor.next(ctx)
		if !b.settled && tokenNotFound(err) {
			replacement, err := b.cross(ctx, slices.Clone(b.cursor.ResumeToken()), err)
			if err != nil {
				return nil, err
			}
			closeCursor(b.cursor)
			b.cursor = replacement
			continue
		}
		if event == nil {
			return nil, err
		}
		b.settled = true
		if b.floor != nil {
			if token, _ := event.Lookup("_id").DocumentOK(); notAfter(token, b.floor) {
				continue
			}
			b.floor = nil
		}
		return event, err
	}
}

// ResumeToken never goes back before the floor.
func (b *bridge) ResumeToken() bson.Raw {
	token := b.cursor.ResumeToken()
	if b.floor != nil && (len(token) == 0 || notAfter(token, b.floor)) {
		return b.floor
	}
	return token
}

// cross opens a cursor at the position that the failed one has reached, if the server has the event
// of the first token. Otherwise it returns the cause.
func (b *bridge) cross(ctx context.Context, reached bson.Raw, cause error) (cursor, error) {
	b.settled = true
	o := b.options
	moved := len(reached) > 0 && !bytes.Equal(reached, o.After)
	const historyLost = 286
	// The first token may have left the oplog since, but the cursor has then read all that followed it.
	if err := b.findEvent(ctx); err != nil && (!moved || Code(err) != historyLost) {
		return nil, err
	}
	if moved {
		o.After = reached
		return b.open(ctx, o)
	}
	at, ok := TokenTime(o.After)
	if !ok {
		return nil, cause
	}
	b.floor = o.After
	o.After = nil
	o.At = at
	return b.open(ctx, o)
}

// findEvent fails unless a stream without the pipeline accepts the token: one of the same scope,
// or of a wider one that the user may read.
func (b *bridge) findEvent(ctx context.Context) error {
	const unauthorized = 13
	o := b.options
	o.Pipeline = nil
	o.BatchSize = 1
	err := b.readFirst(ctx, o)
	for _, scope := range []*string{&o.Collection, &o.Database} {
		if *scope == "" || !tokenNotFound(err) {
			continue
		}
		*scope = ""
		if wider := b.readFirst(ctx, o); Code(wider) != unauthorized {
			err = wider
		}
	}
	return err
}

// readFirst reads until the server has checked the token, which is certain at the first event.
// There is one: that at which the server has complained.
func (b *bridge) readFirst(ctx context.Context, o StreamOptions) error {
	all, err := b.open(ctx, o)
	if err != nil {
		return err
	}
	defer closeCursor(all)
	for ctx.Err() == nil {
		if event, err := all.next(ctx); err != nil || event != nil {
			return err
		}
	}
	return ctx.Err()
}
