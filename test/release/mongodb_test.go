package release

import (
	byteorder "encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const mongoURI = "mongodb://${env:MONGODB}/?replicaSet=rs0"

// startMongoDB starts a replica set with one member.
func (p *platform) startMongoDB() {
	server, err := kit.StartMongoDB(p.t, p.t.TempDir(), "--replSet", "rs0")
	check(p.t, err)
	p.env["MONGODB"] = server.Addr
	p.mustRunMongo(`{"replSetInitiate": {"_id": "rs0", "members": [{"_id": 0, "host": %q}]}, "$db": "admin"}`, server.Addr)
	testwait.NoError(p.t, "MongoDB's primary", func() error { // until the member is the primary
		_, err := p.runMongo(`{"create": "items", "$db": "copies"}`)
		return err
	})
}

func (p *platform) insertDocument(collection, item string) {
	p.mustRunMongo(`{"insert": %q, "documents": [{"name": %q}], "$db": "shop"}`, collection, item)
}

func (p *platform) takeDocuments() string {
	found := p.mustRunMongo(`{"find": "items", "$db": "copies"}`)
	p.mustRunMongo(`{"delete": "items", "deletes": [{"q": {}, "limit": 0}], "$db": "copies"}`)
	return found.String()
}

func (p *platform) mustRunMongo(format string, args ...any) bson.Raw {
	reply, err := p.runMongo(fmt.Sprintf(format, args...))
	check(p.t, err)
	return reply
}

// runMongo sends a command, given as JSON, in an OP_MSG. The driver would have to be compiled for
// the gate, which does not use it.
func (p *platform) runMongo(text string) (reply bson.Raw, err error) {
	var command bson.Raw
	check(p.t, bson.UnmarshalExtJSON([]byte(text), false, &command))
	// A header has the length, two request ids, the operation, flags, and the kind of the only section.
	const opMsg, operationAt, headerBytes = 2013, 12, 21
	header := make([]byte, headerBytes)
	byteorder.LittleEndian.PutUint32(header, uint32(headerBytes+len(command)))
	byteorder.LittleEndian.PutUint32(header[operationAt:], opMsg)
	conn, err := net.Dial("tcp", p.env["MONGODB"])
	check(p.t, err)
	defer func() { err = errors.Join(err, conn.Close()) }()
	check(p.t, conn.SetDeadline(time.Now().Add(testwait.Limit)))
	_, err = conn.Write(slices.Concat(header, command))
	check(p.t, err)
	_, err = io.ReadFull(conn, header)
	check(p.t, err)
	reply, err = bson.ReadDocument(conn)
	check(p.t, err)
	if reply.Lookup("ok").Double() != 1 {
		return nil, fmt.Errorf("%s: %s", text, reply)
	}
	return reply, nil
}
