// Package fusefs is a file system that can lose unsynced data, as a disk does
// in a power failure. The file system passes all operations on to a backing
// folder, and can undo everything that was not synced. The file system can also
// be slow, full or read-only, or its operations can fail with EIO. The package
// counts the operations that these faults affect. When the file system is full,
// overwriting existing data fails as well, as on a copy-on-write file system,
// where every write needs a new block.
//
// A crash has the same effect as on ext4 with ordered data. fsync and fdatasync
// save the file's content and length. Both calls also save every earlier
// create, rename and removal, because there is only one journal. Unsynced
// content is lost, even if it is old. No disk guarantees more than that.
// Changes of mode, owner, times and extended attributes are never undone.
// sync(2) and syncfs(2) have no effect, because they do not reach file systems
// in user space. If a sync fails, a later successful sync still saves the
// content. A sync does not wait for the disk of the host, which may be busy.
// This is enough, because the package simulates the crash of a node, not of the
// host.
package fusefs
