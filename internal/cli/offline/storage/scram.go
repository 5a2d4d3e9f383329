package storage

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/scram"
)

// scramSince is the metadata.version that knows credentials: 3.5-IV2.
const scramSince kafka.MetadataVersion = 11

// ParseSCRAM reads an argument of --add-scram,
// MECHANISM=[name=…,password=…,salt="…",iterations=…], into a record. Fields are
// divided at every comma, as Apache Kafka does: a password cannot hold one. As
// there, an error may quote the password.
func ParseSCRAM(arg string, random io.Reader) (*metarec.UserScramCredentialRecord, error) {
	name, config, ok := strings.Cut(strings.TrimSpace(arg), "=")
	if !ok {
		return nil, fmt.Errorf("Failed to find equals sign in SCRAM argument '%s'", arg)
	}
	mechanism := scram.HashNamed(name)
	if !mechanism.Known() {
		return nil, fmt.Errorf("The add-scram mechanism %s is not supported.", name)
	}
	if !strings.HasPrefix(config, "[") {
		return nil, fmt.Errorf("Expected configuration string to start with [")
	}
	if !strings.HasSuffix(config, "]") {
		return nil, fmt.Errorf("Expected configuration string to end with ]")
	}
	fields, err := scramFields(config[1 : len(config)-1])
	if err != nil {
		return nil, err
	}
	return scramRecord(mechanism, fields, random)
}

// NewSCRAM returns the record for a user whose name and password may contain any character. No error
// quotes the password.
func NewSCRAM(mechanism, name, password string, random io.Reader) (*metarec.UserScramCredentialRecord, error) {
	hash := scram.HashNamed(mechanism)
	if !hash.Known() {
		return nil, fmt.Errorf("%s is not a SCRAM mechanism", mechanism)
	}
	return scramRecord(hash, map[string]string{"name": name, "password": password}, random)
}

// scramFields divides a=b,c="d".
func scramFields(config string) (map[string]string, error) {
	fields := map[string]string{}
	for part := range strings.SplitSeq(config, ",") {
		key, value, ok := strings.Cut(part, "=")
		if _, afterPassword := fields["password"]; !ok && afterPassword && strings.Trim(part, `"`) != "" {
			return nil, errors.New("a SCRAM component after the password has no equals sign: a password cannot contain a comma")
		}
		if !ok {
			return nil, fmt.Errorf("No equals sign found in SCRAM component: %s", part)
		}
		if len(value) >= 2 && strings.HasPrefix(value, `"`) && strings.HasSuffix(value, `"`) {
			value = value[1 : len(value)-1]
		}
		fields[key] = value
	}
	return fields, nil
}

// scramRecord checks the fields in the order in which Apache Kafka complains, and
// works out the keys that are stored (RFC 5802).
func scramRecord(m scram.Hash, fields map[string]string, random io.Reader) (*metarec.UserScramCredentialRecord, error) {
	take := func(key string) (string, bool) {
		value, ok := fields[key]
		delete(fields, key)
		return value, ok
	}
	r := metarec.NewUserScramCredentialRecord()
	r.Mechanism, r.Iterations = int8(m), scram.MinIterations
	name, ok := take("name")
	if !ok {
		return nil, fmt.Errorf("You must supply 'name' to add-scram")
	}
	r.Name = name
	saltText, hasSalt := take("salt")
	if hasSalt {
		salt, err := base64.StdEncoding.DecodeString(saltText)
		if err != nil {
			return nil, fmt.Errorf("Failed to decode given salt: %s", saltText)
		}
		r.Salt = salt
	}
	if text, ok := take("iterations"); ok {
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("Failed to parse iterations count: %s", text)
		}
		r.Iterations = int32(n)
	}
	password, hasPassword := take("password")
	saltedText, hasSalted := take("saltedpassword")
	var salted []byte
	switch {
	case hasPassword:
	case !hasSalted:
		return nil, fmt.Errorf("You must supply one of 'password' or 'saltedpassword' to add-scram")
	case !hasSalt:
		return nil, fmt.Errorf("You must supply 'salt' with 'saltedpassword' to add-scram")
	default:
		var err error
		if salted, err = base64.StdEncoding.DecodeString(saltedText); err != nil {
			return nil, errors.New("the saltedpassword is not valid Base64")
		}
	}
	if len(fields) > 0 {
		return nil, fmt.Errorf("Unknown SCRAM configurations: %s", strings.Join(sorting.Keys(fields), ", "))
	}
	if err := checkIterations(m, r.Iterations); err != nil {
		return nil, err
	}
	if !hasSalt {
		salt, err := scram.NewSalt(random)
		if err != nil {
			return nil, err
		}
		r.Salt = salt
	}
	if hasPassword {
		if password == "" {
			return nil, fmt.Errorf("The password of the user '%s' is empty", r.Name)
		}
		var err error
		if salted, err = m.SaltPassword(password, r.Salt, r.Iterations); err != nil {
			return nil, err
		}
	}
	r.StoredKey, r.ServerKey = m.Keys(salted)
	return r, nil
}

func checkIterations(m scram.Hash, n int32) error {
	constant := strings.ReplaceAll(m.String(), "-", "_")
	switch {
	case n < scram.MinIterations:
		return fmt.Errorf("The 'iterations' value must be >= %d for add-scram using %s", scram.MinIterations, constant)
	case n > scram.MaxIterations:
		return fmt.Errorf("The 'iterations' value must be <= %d for add-scram using %s", scram.MaxIterations, constant)
	}
	return nil
}
