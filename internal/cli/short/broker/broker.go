// Package broker is the command "barnabas broker".
package broker

import (
	"fmt"

	"barnabas/internal/cli/short"
)

// Command returns the declaration of the command.
func Command() short.Command {
	return short.Command{Name: "broker", About: "list the brokers", Commands: []short.Command{{
		Name:     "list",
		Aliases:  []string{"ls"},
		About:    "list the brokers that are up, with their addresses",
		Help:     "The addresses are those that the brokers advertise to this client. barnabas doctor reports the brokers that are down.",
		Examples: []string{"barnabas broker list"},
		Uses:     short.Cluster | short.JSON,
		Run:      list,
	}}}
}

// entry has the members of the same name in the JSON of "cluster list-endpoints".
type entry struct {
	ID   int32   `json:"id"`
	Host string  `json:"host"`
	Port int32   `json:"port"`
	Rack *string `json:"rack"`
}

func list(c *short.Call) error {
	admin, err := c.Admin()
	if err != nil {
		return err
	}
	cluster, err := admin.DescribeCluster(c.Context)
	if err != nil {
		return err
	}
	all := []entry{}
	var rows [][]string
	for _, node := range cluster.Nodes {
		e := entry{ID: node.ID, Host: node.Host, Port: node.Port}
		if node.Rack != "" {
			e.Rack = &node.Rack
		}
		all = append(all, e)
		rows = append(rows, []string{fmt.Sprint(node.ID), node.Host, fmt.Sprint(node.Port), node.Rack})
	}
	return c.Print(all, []string{"BROKER", "HOST", "PORT", "RACK"}, rows)
}
