// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.cluster;

import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisException;
import io.monolock.redis.cluster.ClusterMonitor.Master;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.connection.ReconnectingConnection;
import io.monolock.redis.connection.Route;
import io.monolock.redis.connection.Topology.Purpose;
import io.monolock.redis.support.Awaited;
import io.monolock.redis.support.ErrorReply;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.util.Comparator;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The route to the current primary of a hash slot. A node that does not own the slot redirects the
 * call without running it. If the primary is unreachable, the call goes to another primary, which
 * redirects it to the successor.
 */
final class SlotRoute implements Route {

  private static final int MOST_REDIRECTIONS = 5;

  private final ClusterMonitor view;
  private final int slot;
  private final Purpose purpose;
  private final int redirections;
  private volatile @Nullable Master asked;

  SlotRoute(ClusterMonitor view, int slot, Purpose purpose) {
    this(view, slot, purpose, 0);
  }

  private SlotRoute(ClusterMonitor view, int slot, Purpose purpose, int redirections) {
    this.view = view;
    this.slot = slot;
    this.purpose = purpose;
    this.redirections = redirections;
  }

  @Override
  public @Nullable PipelinedConnection usable() {
    Master master = redirections > MOST_REDIRECTIONS ? null : view.owner(slot);
    asked = master;
    return master == null ? null : master.node().to(purpose).usable();
  }

  @Override
  public void open(long since, Awaited.Listener<PipelinedConnection> call) {
    if (redirections > MOST_REDIRECTIONS) {
      call.answered(null, unsettled("slot " + slot + " was redirected too many times"));
    } else if (view.owner(slot) != null && !view.isWaitedFor()) {
      openNow(since, call);
    } else {
      view.renew()
          .then(
              since,
              (done, e) -> {
                if (e != null) {
                  call.answered(null, e);
                } else {
                  openNow(since, call);
                }
              });
    }
  }

  private void openNow(long since, Awaited.Listener<PipelinedConnection> call) {
    Master master = view.owner(slot);
    asked = master;
    if (master == null) {
      call.answered(null, unsettled("no node serves slot " + slot));
      return;
    }
    ReconnectingConnection own = master.node().to(purpose);
    Awaited<?> unused = own.awaited();
    if (own.isOverdue()) {
      call.answered(null, new RedisException("Connection not open yet"));
    } else {
      own.open(since, call);
    }
  }

  @Override
  public @Nullable Route afterOpening(Throwable failure) {
    Master asked = this.asked;
    if (redirections > MOST_REDIRECTIONS || asked == null) {
      return null;
    }
    view.renew();
    Master other =
        view.masters()
            .filter(master -> !master.equals(asked))
            .min(Comparator.comparing(master -> master.node().to(purpose).usable() == null))
            .orElse(null);
    return new Detour(asked, other, failure);
  }

  @Override
  public @Nullable Route after(PipelinedConnection connection, Throwable failure) {
    Master asked = this.asked;
    return asked == null ? null : after(asked, connection, failure);
  }

  private @Nullable Route after(Master asked, PipelinedConnection connection, Throwable failure) {
    Redirection redirection = Redirection.in(failure);
    if (redirection == null) {
      if (!(failure instanceof RedisCommandExecutionException)
          || ErrorReply.isSlotUnavailable(failure)
          || String.valueOf(failure.getMessage()).contains("CLUSTERDOWN")) {
        view.renew();
      }
      return null;
    }
    if (!redirection.hasAddress()) {
      return new Detour(
          asked, null, unsettled("the owner of slot " + slot + " has no known address"));
    }
    Master other = view.master(redirection.from(asked.address()));
    if (other.equals(asked)) {
      // A redirection to the node's own address means that the address now leads to another server.
      asked.node().leave(connection);
    }
    SlotRoute again = new SlotRoute(view, slot, purpose, redirections + 1);
    if (redirection.asking()) {
      return new AskingRoute(other.node().asking(purpose), again);
    }
    view.moved(slot, other);
    return again;
  }

  private static StoreFailure unsettled(String what) {
    return new StoreFailure(
        StoreProblem.Reason.SERVER_STATE,
        true,
        "Redis Cluster is failing over or resharding: " + what,
        null);
  }

  /** The fallback route: through another primary or, if there is none, after a topology refresh. */
  private final class Detour implements Route {

    private final Master asked;
    private final @Nullable Master other;
    private final Throwable failure;

    Detour(Master asked, @Nullable Master other, Throwable failure) {
      this.asked = asked;
      this.other = other;
      this.failure = failure;
    }

    @Override
    public @Nullable PipelinedConnection usable() {
      return other == null ? null : other.node().to(purpose).usable();
    }

    @Override
    public void open(long since, Awaited.Listener<PipelinedConnection> call) {
      if (other != null) {
        other
            .node()
            .to(purpose)
            .open(since, (open, e) -> call.answered(open, e == null ? null : failure));
        return;
      }
      view.renew()
          .then(
              since,
              (done, e) -> {
                if (e != null || Objects.equals(view.owner(slot), asked)) {
                  call.answered(null, e instanceof StoreFailure ? e : failure);
                } else {
                  openNow(since, call);
                }
              });
    }

    @Override
    public @Nullable Route after(PipelinedConnection connection, Throwable failure) {
      if (other == null) {
        return SlotRoute.this.after(connection, failure);
      }
      Redirection redirection = Redirection.in(failure);
      return redirection != null && redirection.from(other.address()).equals(asked.address())
          ? new Detour(asked, null, this.failure)
          : SlotRoute.this.after(other, connection, failure);
    }
  }

  /**
   * The route to a primary that is importing a slot and already has the keys. It redirects any call
   * that does not directly follow {@code ASKING}, so these calls have a connection of their own.
   */
  private record AskingRoute(ReconnectingConnection asking, SlotRoute origin) implements Route {

    @Override
    public @Nullable PipelinedConnection usable() {
      return asking.usable();
    }

    @Override
    public void open(long since, Awaited.Listener<PipelinedConnection> call) {
      asking.open(since, call);
    }

    @Override
    public void precede(PipelinedConnection connection) {
      // Its reply is ignored, because any error also fails the following call.
      CompletableFuture<?> unused = connection.send(redis -> redis.asking());
    }

    @Override
    public @Nullable Route after(PipelinedConnection connection, Throwable failure) {
      return Redirection.in(failure) != null ? origin : origin.after(connection, failure);
    }
  }
}
