// Package topic is the command "barnabas topic".
//
// Files:
//
//	topic.go     the declaration; the topics that a command line names
//	list.go      list
//	describe.go  describe
//	create.go    create
//	alter.go     alter
//	losses.go    which changes of a configuration can delete records
//	empty.go     empty
//	delete.go    delete
package topic
