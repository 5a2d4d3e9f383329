package commitlog

// ProducerCount is the number of producers whose state is kept.
func (l *Log) ProducerCount() int { return l.producers.Len() }
