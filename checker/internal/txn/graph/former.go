package graph

// From is the former name of Outgoing.
//
// Deprecated: Use Outgoing.
func (g *Graph) From(v int32) []Head { return g.Outgoing(v) }

// To is the former name of Vertex.
//
// Deprecated: Use Vertex.
func (h Head) To() int32 { return h.Vertex() }
