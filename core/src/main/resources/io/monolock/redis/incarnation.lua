-- SPDX-License-Identifier: Apache-2.0
-- Declares that a quorum member has never lost data.
-- KEYS[1]  the marker key
-- Returns  {replication ID, ms since the server may last have lost data}
-- include marker
return {Marker.incarnation(1, true)}
