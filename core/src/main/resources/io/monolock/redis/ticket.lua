-- SPDX-License-Identifier: Apache-2.0
-- Module Ticket: the values of a waiter's ticket key.
local Ticket = {IN_PLACE = 'monolock:ticket', MOVED = 'monolock:moved'}
