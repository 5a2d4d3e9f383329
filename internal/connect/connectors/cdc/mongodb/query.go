package mongodb

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readconcern"

	"barnabas/connect"
	"barnabas/internal/connect/drivers/mongoconn"
)

// query asks for the documents of a collection in the order of _id, or for those of a view in any order.
type query struct {
	from listing
	// filter is the user's query document, or nil.
	filter bson.Raw
	// first and last are documents {_id: bound}, or nil. Both bounds are inclusive.
	first, last bson.Raw
	descending  bool
	// limit is zero for none.
	limit, batchSize int
	// notBefore is a cluster time whose changes the documents must show (invariant 3).
	notBefore bson.Timestamp
}

// cursor is the result of a query.
type cursor interface {
	// next returns nil at the end. The document is valid until the next call.
	next(ctx context.Context) ([]byte, error)
	// buffered returns the number of documents that next can return without waiting for the server.
	buffered() int
	// readTime returns a cluster time after which no change is in the documents so far, or zero.
	readTime() bson.Timestamp
	close()
}

// arguments returns those of the command find. The query operators $gte and $lte match only values
// of the bound's own type, and the option min omits the _id MaxKey. So the bounds are expressions,
// which order all types, and use the index since MongoDB 5.
func (q query) arguments() (bson.M, *options.FindOptionsBuilder) {
	conditions := bson.A{bson.M{}}
	compare := func(operator string, bound bson.Raw) {
		conditions = append(conditions, bson.M{"$expr": bson.M{operator: bson.A{"$_id", bson.M{"$literal": bound.Lookup("_id")}}}})
	}
	o := options.Find().SetLimit(int64(q.limit)).SetBatchSize(int32(q.batchSize))
	if q.filter != nil {
		conditions = bson.A{q.filter}
		o.SetAllowDiskUse(true)
	}
	switch {
	case q.from.isView:
	case q.descending:
		o.SetSort(bson.M{"_id": -1})
	default:
		o.SetSort(bson.M{"_id": 1})
	}
	if q.first != nil {
		compare("$gte", q.first)
	}
	if q.last != nil {
		compare("$lte", q.last)
	}
	return bson.M{"$and": conditions}, o
}

type driverCursor struct {
	client  *mongoconn.Client
	query   query
	session *mongo.Session
	cursor  *mongo.Cursor
}

func (d deployment) find(ctx context.Context, q query) (cursor, error) {
	session, err := d.StartSession(options.Session().SetCausalConsistency(true))
	if err != nil {
		return nil, d.Explain(err)
	}
	c := &driverCursor{client: d.Client, query: q, session: session}
	if !q.notBefore.IsZero() {
		err = session.AdvanceOperationTime(&q.notBefore)
	}
	if err == nil {
		ctx, cancel := d.Bound(ctx)
		defer cancel()
		filter, o := q.arguments()
		from := d.Database(q.from.id.Namespace).Collection(q.from.id.Name, options.Collection().SetReadConcern(readconcern.Majority()))
		c.cursor, err = from.Find(mongo.NewSessionContext(ctx, session), filter, o)
	}
	if err != nil {
		c.close()
		return nil, c.explain(err)
	}
	return c, nil
}

func (c *driverCursor) next(ctx context.Context) ([]byte, error) {
	if c.buffered() == 0 {
		bounded, cancel := c.client.Bound(ctx)
		defer cancel()
		ctx = bounded
	}
	if c.cursor.Next(ctx) {
		return c.cursor.Current, nil
	}
	if err := c.cursor.Err(); err != nil {
		return nil, c.explain(err)
	}
	return nil, nil
}

func (c *driverCursor) buffered() int { return c.cursor.RemainingBatchLength() }

func (c *driverCursor) readTime() bson.Timestamp {
	if t := c.session.OperationTime(); t != nil {
		return *t
	}
	return bson.Timestamp{}
}

func (c *driverCursor) close() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	if c.cursor != nil {
		_ = c.cursor.Close(ctx) // a cursor that cannot be reached expires
	}
	c.session.EndSession(ctx)
}

// explain takes an unknown error of a query with a filter for a mistake in the filter, since
// repeating a signal's query could otherwise stop capture for good.
func (c *driverCursor) explain(err error) error {
	code := mongoconn.Code(err)
	if strings.Contains(err.Error(), "afterClusterTime") {
		return fmt.Errorf("reading %s: the server has not reached the cluster time of the connector's offset", c.query.from.id)
	}
	err = c.client.Explain(fmt.Errorf("reading %s: %w", c.query.from.id, err))
	if c.query.filter != nil && code != 0 && !isInterruption(code) {
		return connect.Fatal(err)
	}
	return err
}

func isInterruption(code int) bool {
	return slices.Contains([]int{
		6, 7, 89, 9001, // HostUnreachable, HostNotFound, NetworkTimeout, SocketException
		43, 175, 237, 11601, // CursorNotFound, QueryPlanKilled, CursorKilled, Interrupted
		24, 50, 202, 262, // LockTimeout, MaxTimeMSExpired, NetworkInterfaceExceededTimeLimit, ExceededTimeLimit
		90, 211, 239, 246, // CallbackCanceled, KeyNotFound, SnapshotTooOld, SnapshotUnavailable
		63, 150, 13388, // StaleShardVersion, StaleEpoch, StaleConfig
		91, 189, 11600, 11602, // ShutdownInProgress, PrimarySteppedDown, InterruptedAtShutdown, InterruptedDueToReplStateChange
		133, 134, // FailedToSatisfyReadPreference, ReadConcernMajorityNotAvailableYet
		10107, 13435, 13436, // NotWritablePrimary, NotPrimaryNoSecondaryOk, NotPrimaryOrSecondary
	}, code)
}
