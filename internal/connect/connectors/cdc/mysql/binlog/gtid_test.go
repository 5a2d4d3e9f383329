package binlog

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
)

// The server sends exactly the transactions that the command does not name.
func TestDumpCommandNamesExactlyTheTransactionsThatWereAdded(t *testing.T) {
	// The intervals follow the command's header, the number of sources, a UUID and their own number.
	const firstInterval = 23 + 8 + 16 + 8
	var set GTIDSet
	var added [64]bool
	for _, n := range rand.New(rand.NewPCG(1, 2)).Perm(len(added) - 1) {
		set.Add(GTID{number: uint64(n + 1)})
		added[n+1] = true
		var named [len(added)]bool
		for rest := DumpGTIDCommand(1, &set)[firstInterval:]; len(rest) > 0; rest = rest[16:] {
			for i := binary.LittleEndian.Uint64(rest); i < binary.LittleEndian.Uint64(rest[8:]); i++ {
				named[i] = true
			}
		}
		if named != added {
			t.Fatalf("after adding %d the command for %s names other transactions", n+1, &set)
		}
	}
}

func TestMariaDBSetHoldsTheLastTransactionOfEachDomain(t *testing.T) {
	var set GTIDSet
	for i, domain := range []uint32{0, 7, 0, 7, 0} {
		set.Add(GTID{mariaDB: true, domain: domain, server: uint32(i), number: uint64(i + 1)})
	}
	if got := set.String(); got != "0-4-5,7-3-4" {
		t.Errorf("the set is %s", got)
	}
}
