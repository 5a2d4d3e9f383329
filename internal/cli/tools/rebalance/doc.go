// Package rebalance is "cluster rebalance" and "cluster drain": the command lines, the display
// of a plan, and the user's consent. Package balance does the work.
package rebalance
