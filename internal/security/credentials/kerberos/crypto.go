package kerberos

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/types"
)

var errMalformed = errors.New("the Kerberos message is malformed")

// recoverMalformed turns a panic into an error. It must be deferred.
func recoverMalformed(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("%w: %v", errMalformed, cause)
	}
}

// keySize returns the bytes of a key, or zero for an encryption type that is not supported.
func keySize(encryptionType int32) int {
	switch encryptionType {
	case etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA256_128:
		return 16
	case etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192:
		return 32
	}
	return 0
}

// checkType refuses an encryption type that is not among permitted. What has it is the subject of the error.
func checkType(what string, encryptionType int32, permitted []int32) error {
	if slices.Contains(permitted, encryptionType) {
		return nil
	}
	name := fmt.Sprint("the encryption type ", encryptionType)
	switch {
	case keySize(encryptionType) > 0:
		return fmt.Errorf("%s uses %s, which is not in permitted_enctypes of krb5.conf", what, name)
	case encryptionType == etypeID.RC4_HMAC || encryptionType == etypeID.RC4_HMAC_EXP:
		name = "RC4 (arcfour-hmac)"
	}
	return fmt.Errorf("%s uses %s, and only AES is supported; enable AES for the principal in the KDC and in the client's krb5.conf", what, name)
}

func checkKey(what string, key types.EncryptionKey, permitted []int32) error {
	if err := checkType(what, key.KeyType, permitted); err != nil {
		return err
	}
	if len(key.KeyValue) != keySize(key.KeyType) {
		return fmt.Errorf("%s has the wrong length", what)
	}
	return nil
}

func randomKey(encryptionType int32) types.EncryptionKey {
	key := types.EncryptionKey{KeyType: encryptionType, KeyValue: make([]byte, keySize(encryptionType))}
	rand.Read(key.KeyValue)
	return key
}

// randomNumber returns a nonce or a first sequence number. It is positive, and small enough for
// peers that read it as a signed 32-bit number.
func randomNumber() uint32 {
	var b [4]byte
	rand.Read(b[:])
	return binary.BigEndian.Uint32(b[:])>>2 | 1
}

// decrypt verifies and decrypts a ciphertext.
func decrypt(ciphertext []byte, key types.EncryptionKey, usage uint32) ([]byte, error) {
	const shortest = 16 + 24 // The library does not check for a confounder and the longest checksum.
	if len(ciphertext) < shortest {
		return nil, errMalformed
	}
	return crypto.DecryptMessage(ciphertext, key, usage)
}

// marshalApplication encodes a message for which the library has no encoder.
func marshalApplication(message any, tag int) ([]byte, error) {
	b, err := asn1.Marshal(message)
	if err != nil {
		return nil, err
	}
	return asn1tools.AddASNAppTag(b, tag), nil
}
