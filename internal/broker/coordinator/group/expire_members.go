package group

import "time"

// ExpireMembers ends the sessions of all members of a group of any type, so that the next tick removes them. A classic
// member that waits for a rebalance stays until that has ended, and a heartbeat before the tick renews a session. So
// a caller that needs an empty group repeats the call.
func (c *Core) ExpireMembers(now time.Time, id string) {
	c.tell(now)
	if g := c.classic(id); g != nil {
		for m := range g.all() {
			c.timers.set(&m.session, now)
		}
	}
	if g := c.consumer(id); g != nil {
		for m := range g.Members() {
			c.hearOf(now, id, m.ID, 0)
		}
	}
	if g := c.streams(id); g != nil {
		for m := range g.Members() {
			c.hearOfStreams(now, c.streamsSoftOf(id), m.ID, 0)
		}
	}
	if g := c.share(id); g != nil {
		for m := range g.Members() {
			c.renewShareSession(id, m.ID, now)
		}
	}
}
