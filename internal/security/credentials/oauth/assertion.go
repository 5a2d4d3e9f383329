package oauth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"uuid"

	"github.com/go-jose/go-jose/v4"

	"barnabas/internal/security/credentials/keystore"
)

// AssertionFromFile reads an assertion that another program has signed. It refuses what is not a JWT,
// so that a wrong path sends no other secret to the token endpoint.
func AssertionFromFile(path string) (string, error) {
	if isJWT(path) {
		return "", errors.New("the assertion file must be a path, and not the assertion itself")
	}
	assertion, err := FromFile(path)
	if err != nil {
		return "", fmt.Errorf("the assertion file: %w", err)
	}
	if !isJWT(assertion) {
		return "", fmt.Errorf("the assertion file %s does not contain a signed JWT", path)
	}
	return assertion, nil
}

// isJWT reports whether a text has a header, claims and a signature. It verifies none of them.
func isJWT(text string) bool {
	parts := strings.SplitN(text, ".", 4)
	return len(parts) == 3 && encodesObject(parts[0]) && encodesObject(parts[1]) && parts[2] != ""
}

func encodesObject(part string) bool {
	var members map[string]json.RawMessage
	data, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(part, "="))
	return err == nil && json.Unmarshal(data, &members) == nil && members != nil
}

// Signer makes assertions as Apache Kafka's client does (KIP-1139). It reads its files for each
// assertion, so they can be replaced.
type Signer struct {
	// Algorithm is RS256 or ES256.
	Algorithm string
	// KeyFile has the private key. Passphrase is empty unless the key is encrypted.
	KeyFile, Passphrase string
	// Claims may be nil.
	Claims map[string]string
	// TemplateFile is optional. It has a JSON object with the objects "header" and "payload".
	TemplateFile string
	// An assertion is valid from Backdate before it is signed until Lifetime after that.
	Backdate, Lifetime time.Duration
	// IncludeID adds a random claim jti.
	IncludeID bool
}

// Sign returns an assertion that is issued at now. The template overrides Claims, but not the
// algorithm, the type, the times or an included id.
func (s *Signer) Sign(now time.Time) (string, error) {
	key, err := s.readKey()
	if err != nil {
		return "", fmt.Errorf("the assertion's private key: %w", err)
	}
	t, err := s.readTemplate()
	if err != nil {
		return "", fmt.Errorf("the assertion's template: %w", err)
	}
	options := &jose.SignerOptions{}
	for name, value := range t.header {
		options.WithHeader(jose.HeaderKey(name), value)
	}
	options.WithHeader("alg", s.Algorithm).WithType("JWT")
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(s.Algorithm), Key: key}, options)
	if err != nil {
		return "", fmt.Errorf("signing the assertion: %w", err)
	}
	payload, err := json.Marshal(s.claims(t, now))
	if err != nil {
		return "", fmt.Errorf("encoding the assertion: %w", err)
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		return "", fmt.Errorf("signing the assertion: %w", err)
	}
	return signed.CompactSerialize()
}

func (s *Signer) claims(t template, now time.Time) map[string]any {
	claims := map[string]any{}
	for name, value := range s.Claims {
		claims[name] = value
	}
	for name, value := range t.payload {
		claims[name] = value
	}
	claims["iat"] = now.Unix()
	claims["nbf"] = now.Add(-s.Backdate).Unix()
	claims["exp"] = now.Add(s.Lifetime).Unix()
	if s.IncludeID {
		claims["jti"] = uuid.NewV4().String()
	}
	return claims
}

// readKey returns a key that fits the algorithm.
func (s *Signer) readKey() (any, error) {
	data, err := keystore.ReadFile(s.KeyFile)
	if err != nil {
		return nil, err
	}
	key, err := keystore.PrivateKey(data, s.Passphrase)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.KeyFile, err)
	}
	_, isRSA := key.(*rsa.PrivateKey)
	ec, isEC := key.(*ecdsa.PrivateKey)
	isP256 := isEC && ec.Curve == elliptic.P256()
	if (s.Algorithm == "RS256" && isRSA) || (s.Algorithm == "ES256" && isP256) {
		return key, nil
	}
	return nil, fmt.Errorf("%s does not fit the algorithm %s: RS256 needs an RSA key, and ES256 an EC key on the curve P-256", s.KeyFile, s.Algorithm)
}

// template has the members of a template file. They stay encoded, so that large numbers keep their digits.
type template struct {
	header, payload map[string]json.RawMessage
}

func (s *Signer) readTemplate() (template, error) {
	if s.TemplateFile == "" {
		return template{}, nil
	}
	text, err := readText(s.TemplateFile)
	if err != nil {
		return template{}, err
	}
	t, ok := parseTemplate([]byte(text))
	if !ok { // The decoder's error would quote the file, which may be another one than was meant.
		return template{}, fmt.Errorf(`%s must contain JSON of the form {"header": {...}, "payload": {...}}`, s.TemplateFile)
	}
	return t, nil
}

// parseTemplate ignores other members than "header" and "payload", and either may be missing.
func parseTemplate(data []byte) (t template, ok bool) {
	var members map[string]json.RawMessage
	if json.Unmarshal(data, &members) != nil || members == nil {
		return template{}, false
	}
	decode := func(name string, into *map[string]json.RawMessage) bool {
		return members[name] == nil || json.Unmarshal(members[name], into) == nil
	}
	ok = decode("header", &t.header) && decode("payload", &t.payload)
	return t, ok
}
