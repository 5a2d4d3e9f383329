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

// FromInvalidate reports whether a resume token is known to be that of an invalidate event. After the
// time, a token has its version, its type and its index in a transaction, and then this flag.
func FromInvalidate(token bson.Raw) bool {
	// The type of a number is zero, or oneByte plus the number of its further bytes.
	const zero, oneByte, eightBytes, flagSet = 41, 43, 50, 111
	data, _ := token.Lookup("_data").StringValueOK()
	rest, err := hex.DecodeString(data)
	if _, ok := TokenTime(token); !ok || err != nil {
		return false
	}
	rest = rest[9:]
	for range 3 {
		switch {
		case len(rest) > 0 && rest[0] == zero:
			rest = rest[1:]
		case len(rest) > 0 && rest[0] >= oneByte && rest[0] <= eightBytes:
			rest = rest[min(2+int(rest[0]-oneByte), len(rest)):]
		default:
			return false
		}
	}
	return len(rest) > 0 && rest[0] == flagSet
}

// notAfter reports whether a token is known to be at or before another. Tokens sort as text, but those
// of one time only if they have the same version, which follows the time.
func notAfter(token, other bson.Raw) bool {
	const timeDigits, versionDigits = 18, 4
	a, _ := token.Lookup("_data").StringValueOK()
	b, _ := other.Lookup("_data").StringValueOK()
	if min(len(a), len(b)) < timeDigits+versionDigits {
		return false
	}
	if a[:timeDigits] != b[:timeDigits] {
		return a < b
	}
	return a[:timeDigits+versionDigits] == b[:timeDigits+versionDigits] && a <= b
}
