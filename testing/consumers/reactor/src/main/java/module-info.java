// SPDX-License-Identifier: Apache-2.0
module org.example.warehouse {
  requires io.monolock;
  requires io.monolock.reactor;
}
