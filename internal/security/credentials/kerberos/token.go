package kerberos

import (
	"bytes"
	"crypto/hmac"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

// The start of the tokens that establish a context (RFC 4121, section 4.1).
const (
	mechanismOID = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"
	requestToken = mechanismOID + "\x01\x00"
	replyToken   = mechanismOID + "\x02\x00"
)

// The checksum of an authenticator (RFC 4121, section 4.1.1).
const (
	checksumSize    = 24
	checksumFlagsAt = 20
	flagMutual      = 2
	flagSequence    = 8
	flagIntegrity   = 32
)

// The header of a wrap token (RFC 4121, section 4.2.6.2).
const (
	wrapHeaderSize     = 16
	wrapFromAcceptor   = 1
	wrapSealed         = 2
	wrapAcceptorSubkey = 4
)

func frame(kind string, message []byte) []byte {
	return slices.Concat([]byte{0x60}, asn1tools.MarshalLengthBytes(len(kind)+len(message)), []byte(kind), message)
}

func unframe(kind string, token []byte) ([]byte, error) {
	var outer asn1.RawValue
	if rest, err := asn1.Unmarshal(token, &outer); err == nil && len(rest) == 0 && token[0] == 0x60 {
		if message, ok := bytes.CutPrefix(outer.Bytes, []byte(kind)); ok {
			return message, nil
		}
	}
	return nil, errors.New("the message is not the expected GSS-API token of Kerberos 5; SPNEGO and NTLM are not supported")
}

// Context is one side of an established security context. It serves the one message in each
// direction that SASL exchanges, so it does not check the peer's sequence numbers.
type Context struct {
	key            types.EncryptionKey
	acceptor       bool
	acceptorSubkey bool   // key was chosen by the acceptor
	sequence       uint64 // of the next message to send
}

func wrapUsage(fromAcceptor bool) uint32 {
	if fromAcceptor {
		return keyusage.GSSAPI_ACCEPTOR_SEAL
	}
	return keyusage.GSSAPI_INITIATOR_SEAL
}

// Wrap returns a token that protects the integrity of a message.
func (c *Context) Wrap(message []byte) ([]byte, error) {
	header := binary.BigEndian.AppendUint64([]byte{5, 4, 0, 0xff, 0, 0, 0, 0}, c.sequence)
	c.sequence++
	if c.acceptor {
		header[2] |= wrapFromAcceptor
	}
	if c.acceptorSubkey {
		header[2] |= wrapAcceptorSubkey
	}
	checksum, err := c.checksum(message, header, c.acceptor)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint16(header[4:], uint16(len(checksum)))
	return slices.Concat(header, message, checksum), nil
}

func (c *Context) checksum(message, header []byte, fromAcceptor bool) ([]byte, error) {
	algorithm, err := crypto.GetEtype(c.key.KeyType)
	if err != nil {
		return nil, err
	}
	return algorithm.GetChecksumHash(c.key.KeyValue, slices.Concat(message, header[:4], make([]byte, 4), header[8:]), wrapUsage(fromAcceptor))
}

// Unwrap verifies a token of the peer, and returns its message.
func (c *Context) Unwrap(token []byte) (_ []byte, err error) {
	defer recoverMalformed(&err)
	errForged := errors.New("the wrapped message fails its integrity check")
	if len(token) <= wrapHeaderSize || token[0] != 5 || token[1] != 4 || token[3] != 0xff {
		return nil, errors.New("the message is not a wrap token of RFC 4121; the older format, which belongs to RC4 and DES, is not supported")
	}
	header := token[:wrapHeaderSize]
	body := token[wrapHeaderSize:]
	extra := int(binary.BigEndian.Uint16(header[4:]))
	rotation := int(binary.BigEndian.Uint16(header[6:])) % len(body)
	body = slices.Concat(body[rotation:], body[:rotation])
	if fromAcceptor := header[2]&wrapFromAcceptor != 0; fromAcceptor == c.acceptor || extra > len(body) {
		return nil, errForged
	}
	if header[2]&wrapSealed != 0 {
		plain, err := decrypt(body, c.key, wrapUsage(!c.acceptor))
		end := len(plain) - wrapHeaderSize
		if err != nil || end < extra || !bytes.Equal(plain[end:], slices.Concat(header[:6], []byte{0, 0}, header[8:])) {
			return nil, errForged
		}
		return plain[:end-extra], nil
	}
	message := body[:len(body)-extra]
	want, err := c.checksum(message, header, !c.acceptor)
	if err != nil || !hmac.Equal(want, body[len(message):]) {
		return nil, errForged
	}
	return message, nil
}
