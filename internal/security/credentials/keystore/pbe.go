package keystore

import (
	"bytes"
	"crypto/cipher"
	"crypto/des"
	"crypto/sha1"
	"crypto/x509"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"slices"
	"unicode/utf16"

	"github.com/youmark/pkcs8"
)

// tripleDESScheme is the identifier of pbeWithSHAAnd3-KeyTripleDES-CBC (RFC 7292), which OpenSSL calls PBE-SHA1-3DES.
// Keys for Kafka often have it, because Java long could not read PBES2.
const tripleDESScheme = "1.2.840.113549.1.12.1.3"

// maxIterations is Java's limit. It bounds the time that a damaged key can take.
const maxIterations = 5_000_000

// tripleDESKey is an EncryptedPrivateKeyInfo with the parameters of tripleDESScheme.
type tripleDESKey struct {
	Algorithm struct {
		Scheme     asn1.ObjectIdentifier
		Parameters struct {
			Salt       []byte
			Iterations int
		}
	}
	Data []byte
}

// decryptKey returns the key of an EncryptedPrivateKeyInfo with PBES2 or tripleDESScheme.
func decryptKey(der []byte, password string) (any, error) {
	var key tripleDESKey
	_, err := asn1.Unmarshal(der, &key)
	if err != nil || key.Algorithm.Scheme.String() != tripleDESScheme {
		return pkcs8.ParsePKCS8PrivateKey(der, []byte(password))
	}
	if len(key.Data)%des.BlockSize != 0 || key.Algorithm.Parameters.Iterations > maxIterations {
		return nil, errors.New("malformed encrypted key")
	}
	const forKey, forIV = 1, 2
	block, err := des.NewTripleDESCipher(key.derive(password, forKey, 3*des.BlockSize))
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(key.Data))
	cipher.NewCBCDecrypter(block, key.derive(password, forIV, des.BlockSize)).CryptBlocks(plain, key.Data)
	return x509.ParsePKCS8PrivateKey(plain) // It ignores the padding after the key.
}

// derive returns size bytes for a purpose, by appendix B.2 of RFC 7292.
func (k *tripleDESKey) derive(password string, purpose byte, size int) []byte {
	var text []byte
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		text = binary.BigEndian.AppendUint16(text, unit)
	}
	input := slices.Concat(fillBlocks(k.Algorithm.Parameters.Salt), fillBlocks(text))
	var derived []byte
	for len(derived) < size {
		hash := sha1.Sum(slices.Concat(fillBlocks([]byte{purpose}), input))
		for range k.Algorithm.Parameters.Iterations - 1 {
			hash = sha1.Sum(hash[:])
		}
		derived = append(derived, hash[:]...)
		for block := range slices.Chunk(input, sha1.BlockSize) {
			addWithCarry(block, fillBlocks(hash[:]))
		}
	}
	return derived[:size]
}

// fillBlocks repeats data up to the next multiple of SHA-1's block size.
func fillBlocks(data []byte) []byte {
	blocks := (len(data) + sha1.BlockSize - 1) / sha1.BlockSize
	return bytes.Repeat(data, sha1.BlockSize)[:blocks*sha1.BlockSize]
}

// addWithCarry sets sum to sum + term + 1. Both are big-endian numbers of one length.
func addWithCarry(sum, term []byte) {
	carry := 1
	for i := len(sum) - 1; i >= 0; i-- {
		carry += int(sum[i]) + int(term[i])
		sum[i] = byte(carry)
		carry >>= 8
	}
}
