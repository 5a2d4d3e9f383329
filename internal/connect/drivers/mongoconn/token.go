package mongoconn

import (
	"encoding/binary"
	"encoding/hex"

	"go.mongodb.org/mongo-driver/v2/bson"
)

// TokenTime returns the cluster time of a resume token, and false if the token has another form
// than MongoDB's: a field _data of hexadecimal digits that begin with the type 130 and the time.
func TokenTime(token bson.Raw) (bson.Timestamp, bool) {
	data, _ := token.Lookup("_data").StringValueOK()
	head, err := hex.DecodeString(data[:min(len(data), 18)])
	if err != nil || len(head) < 9 || head[0] != 130 {
		return bson.Timestamp{}, false
	}
	return bson.Timestamp{T: binary.BigEndian.Uint32(head[1:]), I: binary.BigEndian.Uint32(head[5:])}, true
}
