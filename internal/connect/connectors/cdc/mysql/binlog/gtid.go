package binlog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// source is what numbers MySQL's transactions: a server's UUID and an optional tag.
type source struct {
	uuid [16]byte
	tag  string
}

func (s source) compare(t source) int {
	return cmp.Or(bytes.Compare(s.uuid[:], t.uuid[:]), cmp.Compare(s.tag, t.tag))
}

func (s source) append(dst []byte) []byte {
	for i, b := range s.uuid {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			dst = append(dst, '-')
		}
		dst = hex.AppendEncode(dst, []byte{b})
	}
	if s.tag != "" {
		dst = append(append(dst, ':'), s.tag...)
	}
	return dst
}

// GTID identifies a transaction of MySQL or MariaDB.
type GTID struct {
	number         uint64
	source         source // MySQL
	mariaDB        bool
	domain, server uint32
}

// IsZero reports that the transaction has no GTID.
func (g GTID) IsZero() bool { return g.number == 0 }

// Append appends the GTID as its server prints it.
func (g GTID) Append(dst []byte) []byte {
	if g.mariaDB {
		dst = append(strconv.AppendUint(dst, uint64(g.domain), 10), '-')
		dst = append(strconv.AppendUint(dst, uint64(g.server), 10), '-')
	} else {
		dst = append(g.source.append(dst), ':')
	}
	return strconv.AppendUint(dst, g.number, 10)
}

type interval struct{ first, last uint64 }

type sourceIntervals struct {
	source    source
	intervals []interval // sorted; they neither overlap nor touch
}

// GTIDSet is the set of transactions that a reader has seen. For MariaDB it holds the last GTID
// of each replication domain. The zero value is empty.
type GTIDSet struct {
	sources []sourceIntervals // sorted
	domains []GTID
}

// ParseGTIDSet reads the text of a set of either server.
func ParseGTIDSet(text string) (*GTIDSet, error) {
	s := new(GTIDSet)
	for item := range strings.SplitSeq(text, ",") {
		item := strings.TrimSpace(item)
		parse := s.parseMariaDB
		if strings.Contains(item, ":") {
			parse = s.parseMySQL
		}
		if item != "" && (!parse(item) || (len(s.sources) > 0 && len(s.domains) > 0)) {
			return nil, fmt.Errorf("%q is not a valid part of a GTID set", item)
		}
	}
	return s, nil
}

func (s *GTIDSet) parseMariaDB(item string) bool {
	g := GTID{mariaDB: true}
	if _, err := fmt.Sscanf(item, "%d-%d-%d", &g.domain, &g.server, &g.number); err != nil || string(g.Append(nil)) != item {
		return false
	}
	// Debezium lists a domain once for each server that has written to it.
	if !slices.ContainsFunc(s.domains, func(h GTID) bool { return h.domain == g.domain && h.number > g.number }) {
		s.Add(g)
	}
	return true
}

func (s *GTIDSet) parseMySQL(item string) bool {
	const tagLetters = "_abcdefghijklmnopqrstuvwxyz"
	id, rest, _ := strings.Cut(strings.ToLower(item), ":")
	uuid, err := hex.DecodeString(strings.ReplaceAll(id, "-", ""))
	if err != nil || len(uuid) != 16 {
		return false
	}
	from := source{uuid: [16]byte(uuid)}
	for part := range strings.SplitSeq(rest, ":") {
		if part != "" && len(part) <= 32 && strings.Contains(tagLetters, part[:1]) && strings.Trim(part, tagLetters+"0123456789") == "" {
			from.tag = part
			continue
		}
		low, high, isRange := strings.Cut(part, "-")
		if !isRange {
			high = low
		}
		first, _ := strconv.ParseUint(low, 10, 64)
		last, err := strconv.ParseUint(high, 10, 63)
		if err != nil || first == 0 || last < first {
			return false
		}
		s.addInterval(from, interval{first: first, last: last})
	}
	return true
}

// Add adds a transaction.
func (s *GTIDSet) Add(g GTID) {
	if g.IsZero() {
		return
	}
	if !g.mariaDB {
		s.addInterval(g.source, interval{first: g.number, last: g.number})
	} else if i := slices.IndexFunc(s.domains, func(h GTID) bool { return h.domain == g.domain }); i >= 0 {
		s.domains[i] = g
	} else {
		s.domains = append(s.domains, g)
	}
}

func (s *GTIDSet) addInterval(from source, add interval) {
	at, found := slices.BinarySearchFunc(s.sources, from, func(e sourceIntervals, t source) int { return e.source.compare(t) })
	if !found {
		s.sources = slices.Insert(s.sources, at, sourceIntervals{source: from})
	}
	list := s.sources[at].intervals
	i, _ := slices.BinarySearchFunc(list, add.first, func(e interval, first uint64) int { return cmp.Compare(e.last+1, first) })
	j := i
	for ; j < len(list) && list[j].first <= add.last+1; j++ {
		add = interval{first: min(add.first, list[j].first), last: max(add.last, list[j].last)}
	}
	s.sources[at].intervals = slices.Replace(list, i, j, add)
}

// Within reports whether a server has all transactions of the set. executed is MySQL's
// gtid_executed, or MariaDB's list of the last GTID of each domain and server.
func (s *GTIDSet) Within(executed string) (bool, error) {
	all, err := ParseGTIDSet(executed)
	if err != nil {
		return false, err
	}
	var last []GTID
	for item := range strings.SplitSeq(executed, ",") {
		var one GTIDSet
		if one.parseMariaDB(strings.TrimSpace(item)) {
			last = append(last, one.domains...)
		}
	}
	for _, g := range s.domains {
		if !slices.ContainsFunc(last, func(h GTID) bool { return h.domain == g.domain && h.server == g.server && h.number >= g.number }) {
			return false, nil
		}
	}
	before := all.String()
	for _, e := range s.sources {
		for _, v := range e.intervals {
			all.addInterval(e.source, v)
		}
	}
	return all.String() == before, nil
}

// String returns the set in a form that its server accepts.
func (s *GTIDSet) String() string {
	var text []byte
	for _, g := range s.domains {
		text = append(g.Append(text), ',')
	}
	for _, e := range s.sources {
		text = e.source.append(text)
		for _, v := range e.intervals {
			text = fmt.Appendf(text, ":%d-%d", v.first, v.last)
		}
		text = append(text, ',')
	}
	return strings.TrimSuffix(string(text), ",")
}

// The flags of DumpCommand.
const (
	DumpNonBlocking  = 1 // end the stream at the end of the binlog
	DumpAnnotateRows = 2 // MariaDB: send the statements that precede row events
)

// DumpCommand returns COM_BINLOG_DUMP. MariaDB ignores the position if the session has set
// @slave_connect_state.
func DumpCommand(serverID uint32, from Position, flags uint16) []byte {
	le := binary.LittleEndian
	return append(le.AppendUint32(le.AppendUint16(le.AppendUint32([]byte{0x12}, uint32(from.Offset)), flags), serverID), from.File...)
}

// DumpGTIDCommand returns MySQL's COM_BINLOG_DUMP_GTID, which asks for the transactions that are
// not in the set.
func DumpGTIDCommand(serverID uint32, s *GTIDSet) []byte {
	const throughGTID = 4
	le := binary.LittleEndian
	tagged := slices.ContainsFunc(s.sources, func(e sourceIntervals) bool { return e.source.tag != "" })
	count := uint64(len(s.sources))
	if tagged {
		count = 1<<56 | count<<8 | 1
	}
	set := le.AppendUint64(nil, count)
	for _, e := range s.sources {
		set = append(set, e.source.uuid[:]...)
		if tagged {
			set = append(append(set, byte(len(e.source.tag)<<1)), e.source.tag...)
		}
		set = le.AppendUint64(set, uint64(len(e.intervals)))
		for _, v := range e.intervals {
			set = le.AppendUint64(le.AppendUint64(set, v.first), v.last+1)
		}
	}
	command := le.AppendUint32(le.AppendUint16([]byte{0x1e}, throughGTID), serverID)
	command = le.AppendUint64(le.AppendUint32(command, 0), 4) // no file name, and the first position
	return append(le.AppendUint32(command, uint32(len(set))), set...)
}
