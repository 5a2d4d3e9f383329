package mongoconn

import (
	"encoding/binary"
	"fmt"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
)

// maxJoinedBytes limits a joined event, which has at most a pre-image, a post-image and a
// description of the update, of 16 MiB each.
const maxJoinedBytes = 64 << 20

func splitStage() bson.Raw {
	empty := bsoncore.NewDocumentBuilder().Build()
	return bson.Raw(bsoncore.NewDocumentBuilder().AppendDocument("$changeStreamSplitLargeEvent", empty).Build())
}

// joiner joins the fragments of an event. Each has some of the event's fields and a token of its own.
type joiner struct {
	fragments int64  // how many have been added
	fields    []byte // their elements, without _id and splitEvent
}

func (j *joiner) incomplete() bool { return j.fragments > 0 }

func (j *joiner) reset() { *j = joiner{} }

// add returns a whole event, or nil if fragments are to come. A joined event has the _id of its last fragment.
func (j *joiner) add(event bson.Raw) (bson.Raw, error) {
	split, isFragment := event.Lookup("splitEvent").DocumentOK()
	if !isFragment && !j.incomplete() {
		return event, nil
	}
	number, _ := split.Lookup("fragment").AsInt64OK()
	count, _ := split.Lookup("of").AsInt64OK()
	if number != j.fragments+1 || number > count {
		return nil, fmt.Errorf("the change stream has fragment %d of %d of a large event where fragment %d is due", number, count, j.fragments+1)
	}
	if len(j.fields)+len(event) > maxJoinedBytes {
		return nil, fmt.Errorf("a change event has more than %d bytes", maxJoinedBytes)
	}
	elements, err := event.Elements()
	if err != nil {
		return nil, fmt.Errorf("fragment %d of a large event: %w", number, err)
	}
	var id []byte
	for _, element := range elements {
		switch element.Key() {
		case "_id":
			id = element
		case "splitEvent":
		default:
			j.fields = append(j.fields, element...)
		}
	}
	j.fragments = number
	if number < count {
		return nil, nil
	}
	size := 4 + len(id) + len(j.fields) + 1
	whole := binary.LittleEndian.AppendUint32(make([]byte, 0, size), uint32(size))
	whole = append(append(whole, id...), j.fields...)
	j.reset()
	return append(whole, 0), nil
}
