package transform

import (
	"bytes"
	"fmt"
	"slices"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/connect"
	"barnabas/internal/connect/convert/extjson"
)

// members is the content of a BSON document or array, without the length before it and the zero
// after it. It always comes from extjson's parser, so it is well-formed.
type members []byte

// member is a field of a document or an element of an array.
type member struct {
	name []byte
	kind bson.Type
	data []byte
}

// parseMembers reads the document in a field of an event. The result is at the start of buffer's memory.
func parseMembers(buffer members, field string, text connect.Value) (members, error) {
	doc, err := extjson.ParseDocument(buffer[:0], text.Text())
	if err != nil {
		return buffer[:0], inField(field, err)
	}
	return append(doc[:0], doc[4:len(doc)-1]...), nil
}

// children returns the members of a document or array.
func (m member) children() members { return m.data[4 : len(m.data)-1] }

// next removes the first member and returns it.
func (all *members) next() member {
	element, rest, ok := bsoncore.ReadElement(*all)
	if !ok {
		panic(fmt.Sprintf("BUG: the parser wrote an invalid BSON element of type %#x", (*all)[0]))
	}
	*all = rest
	end := 1 + bytes.IndexByte(element[1:], 0)
	return member{name: element[1:end], kind: bson.Type(element[0]), data: element[end+1 : len(element) : len(element)]}
}

// find returns the member with the name, and its position. If there is none, start and end are both len(all).
func (all members) find(name string) (m member, start, end int) {
	for rest := all; len(rest) > 0; {
		start = len(all) - len(rest)
		m = rest.next()
		if string(m.name) == name {
			return m, start, len(all) - len(rest)
		}
	}
	return member{}, len(all), len(all)
}

func (all members) has(name string) bool {
	_, start, end := all.find(name)
	return start < end
}

// add appends a member without looking for another of that name.
func (all members) add(name string, kind bson.Type, data []byte) members {
	all = append(all, byte(kind))
	all = append(all, name...)
	all = append(all, 0)
	return append(all, data...)
}

// put replaces the member with the name, or appends one.
func (all members) put(name string, kind bson.Type, data []byte) members {
	_, start, end := all.find(name)
	if start == end {
		return all.add(name, kind, data)
	}
	return slices.Replace(all, start, end, members(nil).add(name, kind, data)...)
}
