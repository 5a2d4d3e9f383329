package archive

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// Origin is the restore point and the topic that a topic of the target was restored from.
type Origin struct {
	Point int64 `json:"point"`
	// Topic is the fingerprint of the topic's id.
	Topic uint32 `json:"source"`
	TimeCut
}

// Fingerprint returns the part of a topic id that an origin keeps.
func Fingerprint(id state.ID) uint32 { return crc32.ChecksumIEEE(id[:]) }

// The id of an imported topic has 4 random bytes, the point in 5, the fingerprint in 4, and the low
// 3 bytes of a CRC of those.
const (
	idPoint = 4
	idTopic = 9
	idCheck = 13
)

// NewID returns a topic id that encodes an origin.
func (o Origin) NewID() (kafka.UUID, error) {
	id, err := kafka.RandomUUID(rand.Reader)
	number := o.Point
	if o.At != 0 {
		number = o.bits()
	}
	copy(id[idPoint:idTopic], binary.BigEndian.AppendUint64(nil, uint64(number))[3:])
	binary.BigEndian.PutUint32(id[idTopic:], o.Topic)
	return withCheck(id), err
}

func withCheck(id kafka.UUID) kafka.UUID {
	copy(id[idCheck:], binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(id[:idCheck]))[1:])
	return id
}

// OriginOf decodes a topic id. It reports false for all but one in 2^24 of the ids that no restore chose.
func OriginOf(id kafka.UUID) (Origin, bool) {
	number := binary.BigEndian.Uint64(append(make([]byte, 3, 8), id[idPoint:idTopic]...))
	from := Origin{Point: int64(number), Topic: binary.BigEndian.Uint32(id[idTopic:])}
	if number&cutFlag != 0 {
		from.TimeCut = cutOf(from.Point, time.Now())
		from.Point = 0
	}
	return from, id == withCheck(id)
}

// TimeCut identifies what a cut by time has added to a topic. It is zero if the topic is as its point has it.
type TimeCut struct {
	At kafka.TimestampMs `json:"at,omitempty"`
	// Unfinished is set if the backup had not caught up or was damaged, so that a later restore to that time can differ.
	Unfinished bool `json:"unfinished,omitempty"`
}

// In a topic id, a cut takes the 40 bits of the point: two flags, and the low bits of the time, which
// repeat after eight years. The point follows from the time.
const (
	cutFlag        = 1 << 39
	unfinishedFlag = 1 << 38
	cutTimeMask    = unfinishedFlag - 1
)

func (c TimeCut) bits() int64 {
	bits := cutFlag | c.At&cutTimeMask
	if c.Unfinished {
		bits |= unfinishedFlag
	}
	return bits
}

// cutOf decodes the result of TimeCut.bits. It takes the latest time that is at most a day ahead of now.
func cutOf(bits int64, now time.Time) TimeCut {
	limit := now.Add(24 * time.Hour).UnixMilli()
	return TimeCut{At: limit - (limit-bits)&cutTimeMask, Unfinished: bits&unfinishedFlag != 0}
}

// LastInstant returns the end of the cut's millisecond.
func (c TimeCut) LastInstant() time.Time { return time.UnixMilli(c.At).Add(time.Millisecond - 1) }

// Option returns the option that repeats the restore.
func (o Origin) Option() string {
	if o.At == 0 {
		return fmt.Sprint("--generation ", o.Point)
	}
	return "--at " + FormatExactTime(time.UnixMilli(o.At))
}

// PointOf returns the number of the point from which a topic was restored. For a cut by time, that is the point
// to which the cut added records, or 0 if the journal does not have it.
func (a *Archive) PointOf(ctx context.Context, o Origin) (int64, error) {
	if o.At == 0 || a.Journal == nil {
		return o.Point, nil
	}
	base, err := a.Journal.At(ctx, o.LastInstant())
	if IsGone(err) {
		return 0, nil
	}
	return base.Number, err
}
