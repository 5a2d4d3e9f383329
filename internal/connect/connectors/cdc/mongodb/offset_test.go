package mongodb

import (
	"encoding/base64"
	"testing"

	"barnabas/connect"
)

func TestOffsetsOfDebezium(t *testing.T) {
	token := base64.StdEncoding.EncodeToString(tokenAt(2))
	digits := tokenAt(2).Lookup("_data").StringValue()
	const merge = "internal.mongodb.allow.offset.invalidation=true"
	type offsets map[string]connect.Position // by the name of the replica set
	for name, c := range map[string]struct {
		offsets           offsets
		setting           string
		want, wantFailure string
	}{
		"a change":            {offsets: offsets{"": {"sec": 2, "ord": 1, "resume_token": token, "transaction_id": nil}}, want: "c2 c3"},
		"an idle stream":      {offsets: offsets{"": {"sec": -1, "ord": -1, "resume_token": token}}, want: "c2 c3"},
		"a snapshot":          {offsets: offsets{"": {"sec": -1, "ord": -1, "resume_token": token, "initsync": true}}, want: "r1 r2 r3 c2 c3"},
		"a parallel snapshot": {offsets: offsets{"": {"sec": 0, "ord": 0, "initsync": true}}, want: "r1 r2 r3"},
		"version 2":           {offsets: offsets{"rs0": {"sec": 2, "ord": 1, "resume_token": digits}}, want: "c2 c3"},
		"the oplog":           {offsets: offsets{"rs0": {"sec": 3, "ord": "1", "h": -5}}, want: "c2 c3"},
		"old and new":         {offsets: offsets{"rs0": {"sec": 1, "ord": 1}, "": {"resume_token": token}}, want: "c2 c3"},
		"a cluster":           {offsets: offsets{"a": {"sec": 1, "ord": 1}, "cluster": {"resume_token": digits}}, want: "c2 c3"},
		"shards":              {offsets: offsets{"a": {"sec": 4, "ord": 1}, "b": {"resume_token": digits}}, setting: merge, want: "c1 c2 c3"},
		"a shard's snapshot":  {offsets: offsets{"a": {"sec": 4, "ord": 1}, "b": {"initsync": true}}, setting: merge, want: "r1 r2 r3 c3"},
		"shards unasked":      {offsets: offsets{"a": {"sec": 4}, "b": {"sec": 3}}, wantFailure: "allow.offset.invalidation"},
		"no position":         {offsets: offsets{"": {"sec": -1}}, wantFailure: "neither"},
		"a bad token":         {offsets: offsets{"": {"sec": 2, "resume_token": "token"}}, wantFailure: "not a resume token"},
		"a bad time":          {offsets: offsets{"": {"sec": 1 << 32}}, wantFailure: "32 bits"},
		"no snapshot allowed": {offsets: offsets{"": {"initsync": true}}, setting: "snapshot.mode=no_data", wantFailure: "unfinished snapshot"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newServer()
			f.insert("shop.a", 1, 2, 3)
			k := newTask(t, f, c.setting)
			k.SetOffset(connect.Position{"server_id": "other", "rs": "rs0"}, connect.Position{"sec": 1})
			for set, offset := range c.offsets {
				partition := connect.Position{"server_id": "p"}
				if set != "" {
					partition["rs"] = set
				}
				k.SetOffset(partition, offset)
			}
			if c.wantFailure != "" {
				expectFatal(t, k.open(), c.wantFailure)
				return
			}
			k.settle()
			k.expect(c.want)
		})
	}
}

func FuzzDecodeToken(f *testing.F) {
	f.Add(base64.StdEncoding.EncodeToString(tokenAt(2)))
	f.Add("8200")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := decodePosition(connect.Position{tokenKey: text})
		if err != nil {
			return
		}
		again, err := decodePosition(p.encode())
		if err != nil || string(again.token) != string(p.token) {
			t.Errorf("the token does not survive an offset: %v", err)
		}
	})
}
