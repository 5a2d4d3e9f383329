package mysql

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/connectors/cdc/mysql/binlog"
	"barnabas/internal/connect/connectors/cdc/mysql/ddl"
)

const (
	// maxDefinitionsSize bounds the text in an offset, which must fit a record of the default 1 MiB.
	maxDefinitionsSize = 768 << 10
	// maxDefinitionsJSON bounds the definitions before compression.
	maxDefinitionsJSON = 64 << 20
	// maxElements bounds the tables, columns, labels and parts of keys together. Each takes far more memory than text.
	maxElements = 1 << 20
	// maxOffsetSize bounds all texts of an offset. Definitions give way to the state of an incremental snapshot.
	maxOffsetSize = 960 << 10
)

var errDefinitionsTooLarge = fmt.Errorf("the table definitions exceed %d KiB, %d MiB before compression, or %d columns and labels",
	maxDefinitionsSize>>10, maxDefinitionsJSON>>20, maxElements)

// countElements returns at least the number of elements in all arrays of a JSON text, and at most one more for each array.
func countElements(text []byte) (count int) {
	var open []byte
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case quoted:
		case c == '[':
			open = append(open, c)
			count++
		case c == '{':
			open = append(open, c)
		case len(open) == 0:
		case c == ']' || c == '}':
			open = open[:len(open)-1]
		case c == ',' && open[len(open)-1] == '[':
			count++
		}
	}
	return count
}

// isTooLarge reports whether an offset may not fit a record. Escaping at most doubles a text that is itself JSON.
func isTooLarge(offset connect.Position) bool {
	size := 0
	for key, value := range offset {
		text, _ := value.(string)
		size += len(text)
		if key != "definitions" {
			size += len(text)
		}
	}
	return size > maxOffsetSize
}

// storedTable is a definition in an offset.
//
// The stored JSON is an array of these tables. Absent fields are false, zero or empty, and unknown fields are
// ignored. Definitions with more than maxElements array elements are neither written nor read, and an offset that
// would exceed maxOffsetSize has none.
//
//   - database and table are the name. An entry with an empty table holds only the charset of a database.
//   - file and pos are the position on the offset's origin from which the definition holds. If it is absent or not
//     after the offset's, the definition holds at the offset.
//   - uncaptured is set if the table is not captured, but may be renamed to one that is.
//   - key has the names of the key's columns, and implied_key is set if the table lacks a primary key.
//   - key_unknown is set if the DDL did not show which key the server chose, so key is one candidate or empty.
//   - unlogged_key and has_unique apply without a primary key. They say whether table maps omit the key, and
//     whether there is any unique key.
//   - unique lists the unique keys, if unique_known is set.
//   - charset and comment are the table's options. An empty charset, here or in a text column, is not known.
//   - hashes is MariaDB's number of unique keys in hidden columns, and versioned its system versioning.
//   - columns has the columns in their order.
type storedTable struct {
	Database    string         `json:"database"`
	Table       string         `json:"table"`
	File        string         `json:"file,omitempty"`
	Pos         int64          `json:"pos,omitempty"`
	Uncaptured  bool           `json:"uncaptured,omitempty"`
	Key         []string       `json:"key,omitempty"`
	ImpliedKey  bool           `json:"implied_key,omitempty"`
	KeyUnknown  bool           `json:"key_unknown,omitempty"`
	UnloggedKey bool           `json:"unlogged_key,omitempty"`
	HasUnique   bool           `json:"has_unique,omitempty"`
	Unique      []storedKey    `json:"unique,omitempty"`
	UniqueKnown bool           `json:"unique_known,omitempty"`
	Charset     string         `json:"charset,omitempty"`
	Comment     string         `json:"comment,omitempty"`
	Hashes      int            `json:"hashes,omitempty"`
	Versioned   bool           `json:"versioned,omitempty"`
	Columns     []storedColumn `json:"columns"`
}

// storedKey is a unique key. It has a prefix length or zero for each column, and is unnamed if the server derived
// its name.
type storedKey struct {
	Name     string   `json:"name"`
	Unnamed  bool     `json:"unnamed,omitempty"`
	Columns  []string `json:"columns"`
	Prefixes []int    `json:"prefixes"`
	Hash     bool     `json:"hash,omitempty"`
}

// storedColumn is a column with its attributes.
//
//   - type is in upper case, or empty if it is not known.
//   - length and scale are the numbers after the type, or -1.
//   - labels are those of an ENUM or SET, each in base64.
//   - default_kind is text, bits, hex or now, and default is the value in base64.
//   - visible_row_id is set if the column is named my_row_id but is visible, so that MySQL does not treat it as a
//     generated key.
type storedColumn struct {
	Name          string   `json:"name"`
	Type          string   `json:"type"`
	Length        int      `json:"length"`
	Scale         int      `json:"scale"`
	Unsigned      bool     `json:"unsigned,omitempty"`
	Zerofill      bool     `json:"zerofill,omitempty"`
	Nullable      bool     `json:"nullable,omitempty"`
	AutoIncrement bool     `json:"auto_increment,omitempty"`
	Charset       string   `json:"charset,omitempty"`
	Labels        [][]byte `json:"labels,omitempty"`
	DefaultKind   string   `json:"default_kind,omitempty"`
	Default       []byte   `json:"default,omitempty"`
	Comment       string   `json:"comment,omitempty"`
	VisibleRowID  bool     `json:"visible_row_id,omitempty"`
}

var defaultKinds = []string{ddl.NoDefault: "", ddl.TextDefault: "text", ddl.BitsDefault: "bits", ddl.HexDefault: "hex", ddl.NowDefault: "now"}

func storeTable(id cdc.TableID, d *definition) storedTable {
	t := d.table
	stored := storedTable{Database: id.Namespace, Table: id.Name, File: d.since.File, Pos: d.since.Offset, Uncaptured: d.uncaptured,
		Key: t.Key, ImpliedKey: t.ImpliedKey, UnloggedKey: t.UnloggedKey, HasUnique: t.HasUnique, UniqueKnown: t.UniqueKnown,
		KeyUnknown: t.KeyUnknown, Charset: t.Charset, Comment: t.Comment, Hashes: t.Hashes, Versioned: t.Versioned}
	for _, key := range t.Unique {
		stored.Unique = append(stored.Unique, storedKey(key))
	}
	for _, c := range t.Columns {
		column := storedColumn{Name: c.Name, Type: c.Type, Length: c.Length, Scale: c.Scale, Unsigned: c.Unsigned, Zerofill: c.Zerofill, Nullable: c.Nullable,
			AutoIncrement: c.AutoIncrement, Charset: c.Charset, DefaultKind: defaultKinds[c.DefaultKind], Default: []byte(c.Default), Comment: c.Comment, VisibleRowID: c.VisibleRowID}
		for _, label := range c.Labels {
			column.Labels = append(column.Labels, []byte(label))
		}
		stored.Columns = append(stored.Columns, column)
	}
	return stored
}

func (s *storedTable) definition() (*definition, error) {
	t := &ddl.Table{Key: s.Key, ImpliedKey: s.ImpliedKey, UnloggedKey: s.UnloggedKey, HasUnique: s.HasUnique, UniqueKnown: s.UniqueKnown,
		KeyUnknown: s.KeyUnknown, Charset: s.Charset, Comment: s.Comment, Hashes: s.Hashes, Versioned: s.Versioned}
	for _, key := range s.Unique {
		if len(key.Prefixes) != len(key.Columns) {
			return nil, fmt.Errorf("the unique key %s of %s needs a prefix for each column", key.Name, s.Table)
		}
		t.Unique = append(t.Unique, ddl.UniqueKey(key))
	}
	for _, c := range s.Columns {
		kind := slices.Index(defaultKinds, c.DefaultKind)
		if kind < 0 {
			return nil, fmt.Errorf("the column %s of %s has the unknown default_kind %q", c.Name, s.Table, c.DefaultKind)
		}
		column := ddl.Column{Name: c.Name, Type: c.Type, Length: c.Length, Scale: c.Scale, Unsigned: c.Unsigned, Zerofill: c.Zerofill, Nullable: c.Nullable,
			AutoIncrement: c.AutoIncrement, Charset: c.Charset, DefaultKind: ddl.DefaultKind(kind), Default: string(c.Default), Comment: c.Comment, VisibleRowID: c.VisibleRowID}
		for _, label := range c.Labels {
			column.Labels = append(column.Labels, string(label))
		}
		t.Columns = append(t.Columns, column)
	}
	if slices.ContainsFunc(t.Key, func(name string) bool { return t.Index(name) < 0 }) {
		return nil, fmt.Errorf("the key of %s names a column that it does not have", s.Table)
	}
	return &definition{table: t, since: binlog.Position{File: s.File, Offset: s.Pos}, uncaptured: s.Uncaptured}, nil
}

// encodeDefinitions returns the text for an offset, or errDefinitionsTooLarge.
func encodeDefinitions(tables map[cdc.TableID]*definition) (string, error) {
	stored := []storedTable{}
	for _, id := range sorting.KeysFunc(tables, compareNames) {
		if tables[id].table != nil {
			stored = append(stored, storeTable(id, tables[id]))
		}
	}
	plain, err := json.Marshal(stored)
	if err != nil {
		return "", err
	}
	if len(plain) > maxDefinitionsJSON || countElements(plain) > maxElements {
		return "", errDefinitionsTooLarge
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(plain)
	if err := errors.Join(err, w.Close()); err != nil {
		return "", err
	}
	if base64.StdEncoding.EncodedLen(packed.Len()) > maxDefinitionsSize {
		return "", errDefinitionsTooLarge
	}
	return base64.StdEncoding.EncodeToString(packed.Bytes()), nil
}

func decodeDefinitions(text string) (map[cdc.TableID]*definition, error) {
	r, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(text)))
	if err != nil {
		return nil, err
	}
	plain, err := io.ReadAll(io.LimitReader(r, maxDefinitionsJSON))
	if err != nil {
		return nil, err
	}
	if countElements(plain) > maxElements {
		return nil, errDefinitionsTooLarge
	}
	var stored []storedTable
	if err := json.Unmarshal(plain, &stored); err != nil {
		return nil, err
	}
	tables := make(map[cdc.TableID]*definition, len(stored))
	for i := range stored {
		tables[cdc.TableID{Namespace: stored[i].Database, Name: stored[i].Table}], err = stored[i].definition()
		if err != nil {
			return nil, err
		}
	}
	return tables, nil
}
