// SPDX-License-Identifier: Apache-2.0
package org.example.invoices;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.monolock.LockLostException;
import io.monolock.blocking.BlockingLock;
import io.monolock.spring.Locked;
import io.monolock.test.RedisServer;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.configuration.support.MapJobRegistry;
import org.springframework.batch.core.job.AbstractJob;
import org.springframework.batch.core.job.builder.FlowBuilder;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.job.flow.Flow;
import org.springframework.batch.core.launch.JobOperator;
import org.springframework.batch.core.launch.support.TaskExecutorJobLauncher;
import org.springframework.batch.core.partition.support.SimplePartitioner;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.repository.support.ResourcelessJobRepository;
import org.springframework.batch.core.scope.context.StepSynchronizationManager;
import org.springframework.batch.core.step.AbstractStep;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.core.step.tasklet.TaskletStep;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.ConfigurableTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.ReflectionUtils;

/** A locked method runs a job and loses its lock. This names no class that Batch 6 has moved. */
class LostLockTest {

  @EnableAutoConfiguration
  static class Launcher {
    private volatile BlockingLock lock;

    @Locked(key = "invoices")
    <T> T launch(Callable<T> work) throws Exception {
      lock = BlockingLock.current().orElseThrow();
      return work.call();
    }

    BlockingLock lock() {
      return lock;
    }

    @Transactional(propagation = Propagation.NOT_SUPPORTED)
    <T> T notSupported(Callable<T> work) throws Exception {
      return work.call();
    }

    /** Spring Batch 5 brings its own. */
    @Bean
    @ConditionalOnClass(name = "org.springframework.batch.core.job.Job")
    static MapJobRegistry jobRegistry() {
      return new MapJobRegistry();
    }
  }

  private final RedisServer redis = RedisServer.start();
  private final ConfigurableApplicationContext application =
      new SpringApplicationBuilder(Launcher.class)
          .run("--monolock.redis.url=" + redis.uri(), "--spring.batch.job.enabled=false");
  private final Launcher launcher = application.getBean(Launcher.class);
  private final JobOperator operator = application.getBean(JobOperator.class);
  private final JobRepository jobs = application.getBean(JobRepository.class);
  private final JdbcTemplate repository = application.getBean(JdbcTemplate.class);

  private JdbcTemplate invoices = repository;
  private PlatformTransactionManager manager =
      application.getBean(PlatformTransactionManager.class);
  private boolean losesLock = true;

  @AfterEach
  void stop() {
    application.close();
    redis.close();
  }

  private void useSeparateDatabase() {
    DataSource database =
        new EmbeddedDatabaseBuilder()
            .setType(EmbeddedDatabaseType.H2)
            .generateUniqueName(true)
            .build();
    invoices = new JdbcTemplate(database);
    manager = new JdbcTransactionManager(database);
  }

  private void registerJob() {
    var step =
        new StepBuilder("write", jobs)
            .<Integer, Integer>chunk(2)
            .transactionManager(manager)
            .reader(LostLockTest::read)
            .writer(chunk -> chunk.getItems().forEach(this::write))
            .build();
    register((AbstractJob) new JobBuilder("invoices", jobs).start(step).build());
  }

  /** Each step writes one invoice on another thread, whose commits the lock does not guard. */
  private void registerParallelJob(boolean endsWithSplit) {
    var job = new JobBuilder("invoices", jobs);
    if (endsWithSplit) {
      Flow split =
          new FlowBuilder<Flow>("split")
              .split(new SimpleAsyncTaskExecutor())
              .add(flowOf(stepFor(4)), flowOf(stepFor(5)))
              .build();
      register((AbstractJob) job.start(flowOf(partitioned(3))).next(split).end().build());
    } else {
      register(
          (AbstractJob)
              job.start(partitioned(3)).next(partitioned(4)).next(partitioned(5)).build());
    }
  }

  private static Flow flowOf(AbstractStep step) {
    return new FlowBuilder<Flow>(step.getName()).start(step).build();
  }

  private AbstractStep partitioned(int invoice) {
    return (AbstractStep)
        new StepBuilder("partition-" + invoice, jobs)
            .partitioner("write-" + invoice, new SimplePartitioner())
            .step(stepFor(invoice))
            .gridSize(1)
            .taskExecutor(new SimpleAsyncTaskExecutor())
            .build();
  }

  /** The later steps depend on a value that the first leaves in the job's context. */
  private TaskletStep stepFor(int invoice) {
    return new StepBuilder("write-" + invoice, jobs)
        .tasklet(
            (contribution, chunk) -> {
              var ofJob = contribution.getStepExecution().getJobExecution().getExecutionContext();
              if (invoice == 3) {
                ofJob.putString("currency", "EUR");
              }
              assertThat(ofJob.get("currency")).isEqualTo("EUR");
              write(invoice);
              return null; // Finished
            },
            manager)
        .build();
  }

  private void register(AbstractJob job) {
    ((GenericApplicationContext) application)
        .registerBean("invoices", AbstractJob.class, () -> job);
    // The registry collects the job beans in this callback.
    application.getBeanProvider(SmartInitializingSingleton.class).stream()
        .filter(bean -> bean.getClass().getName().contains("JobRegistry"))
        .forEach(SmartInitializingSingleton::afterSingletonsInstantiated);
  }

  /** Keeps its position in the execution context, as a restartable reader does. */
  private static Integer read() {
    var state = StepSynchronizationManager.getContext().getStepExecution().getExecutionContext();
    int next = state.getInt("position", 0) + 1;
    state.putInt("position", next);
    return next <= 6 ? next : null;
  }

  private void write(int invoice) {
    invoices.update("INSERT INTO invoice VALUES (?)", invoice);
    if (invoice == 3 && losesLock) {
      loseLock();
    }
  }

  /**
   * The extension finds the key missing, as the next refresh would. Its wait ignores interrupts.
   */
  private void loseLock() {
    redis.command("FLUSHALL");
    launcher.lock().reactive().extend(Duration.ofMinutes(1)).onErrorComplete().toFuture().join();
  }

  private List<String> statuses() {
    return repository.queryForList(
        "SELECT status FROM batch_job_execution ORDER BY job_execution_id", String.class);
  }

  private List<Integer> written() {
    return invoices.queryForList("SELECT id FROM invoice ORDER BY id", Integer.class);
  }

  @ParameterizedTest
  @CsvSource({"false, false", "true, false", "false, true", "true, true"})
  void failedJobCanBeRestarted(boolean hasSeparateDatabase, boolean suspends) throws Exception {
    if (hasSeparateDatabase) {
      useSeparateDatabase();
    }
    invoices.execute("CREATE TABLE invoice (id INT)");
    registerJob();
    Callable<Long> start = () -> operator.start("invoices", new Properties());

    assertThatThrownBy(() -> launcher.launch(suspends ? () -> launcher.notSupported(start) : start))
        .isInstanceOf(LockLostException.class);
    assertThat(statuses()).containsExactly("FAILED");
    assertThat(written()).containsExactly(1, 2);

    assertRestartCompletes();
    assertThat(written()).containsExactly(1, 2, 3, 4, 5, 6);
  }

  @Test
  void interruptedStepFailsJob() throws Exception {
    AtomicBoolean outlivedLock = new AtomicBoolean();
    var step =
        new StepBuilder("wait", jobs)
            .tasklet(
                (contribution, chunk) -> {
                  if (losesLock) {
                    loseLock();
                    Thread.sleep(60_000);
                    outlivedLock.set(true);
                  }
                  return null; // Finished
                },
                manager)
            .build();
    register((AbstractJob) new JobBuilder("invoices", jobs).start(step).build());

    assertThatThrownBy(() -> launcher.launch(() -> operator.start("invoices", new Properties())))
        .isInstanceOf(LockLostException.class);
    assertThat(outlivedLock).isFalse();
    assertThat(statuses()).containsExactly("FAILED");

    assertRestartCompletes();
  }

  /** Neither the repository nor the step's manager has transactions that the starter can see. */
  @Test
  void jobWithoutDatabaseFails() throws Exception {
    useSeparateDatabase();
    var inMemory = new ResourcelessJobRepository();
    var step =
        new StepBuilder("repeat", inMemory)
            .tasklet(
                (contribution, chunk) -> {
                  loseLock();
                  while (!Thread.currentThread().isInterrupted()) {
                    Thread.onSpinWait();
                  }
                  return null; // Finished
                },
                manager)
            .build();
    register((AbstractJob) new JobBuilder("invoices", inMemory).start(step).build());
    var job = application.getBean("invoices", AbstractJob.class);
    var launching = new TaskExecutorJobLauncher();
    launching.setJobRepository(inMemory);
    launching.afterPropertiesSet();
    Method run = ReflectionUtils.findMethod(launching.getClass(), "run", (Class<?>[]) null);
    Object parameters = run.getParameterTypes()[1].getConstructor().newInstance();
    AtomicReference<Object> execution = new AtomicReference<>();

    assertThatThrownBy(
            () ->
                launcher.launch(() -> execution.getAndSet(run.invoke(launching, job, parameters))))
        .isInstanceOf(LockLostException.class);
    assertThat(execution.get())
        .hasFieldOrPropertyWithValue("status", BatchStatus.FAILED)
        .hasFieldOrPropertyWithValue("exitStatus.exitCode", "FAILED");
  }

  private long onlyExecution() {
    return repository.queryForObject(
        "SELECT job_execution_id FROM batch_job_execution", Long.class);
  }

  private void assertRestartCompletes() throws Exception {
    losesLock = false;
    launcher.launch(() -> operator.restart(onlyExecution()));

    assertThat(statuses()).containsExactly("FAILED", "COMPLETED");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void partitionedJobStartsNoFurtherStep(boolean endsWithSplit) throws Exception {
    invoices.execute("CREATE TABLE invoice (id INT)");
    registerParallelJob(endsWithSplit);

    assertThatThrownBy(() -> launcher.launch(() -> operator.start("invoices", new Properties())))
        .isInstanceOf(LockLostException.class);
    assertThat(statuses()).containsExactly("FAILED");
    assertThat(written()).containsExactly(3);

    assertRestartCompletes();
    assertThat(written()).containsExactly(3, 4, 5);
  }

  /** In Batch 5.2.2, a flow step sets the job's status while the job is still running. */
  @Test
  void lossInLastStepFailsJobAfterFlowStep() throws Exception {
    invoices.execute("CREATE TABLE invoice (id INT)");
    var idle =
        new StepBuilder("idle", jobs).tasklet((contribution, chunk) -> null, manager).build();
    var flow = new StepBuilder("prepare", jobs).flow(flowOf(idle)).build();
    register(
        (AbstractJob) new JobBuilder("invoices", jobs).start(flow).next(partitioned(3)).build());

    assertThatThrownBy(() -> launcher.launch(() -> operator.start("invoices", new Properties())))
        .isInstanceOf(LockLostException.class);
    assertThat(statuses()).containsExactly("FAILED");

    assertRestartCompletes();
    assertThat(written()).containsExactly(3);
  }

  /** Batch 6 stores the partitions one by one, and a stored partition counts as running. */
  @Test
  void lossBetweenPartitionsNeedsRecoveryBeforeRestart() throws Exception {
    Method recover = ReflectionUtils.findMethod(JobOperator.class, "recover", (Class<?>[]) null);
    assumeTrue(recover != null, "Batch 5 stores all partitions in one transaction");
    invoices.execute("CREATE TABLE invoice (id INT)");
    var partitioned =
        new StepBuilder("all", jobs)
            .partitioner("write-3", new SimplePartitioner())
            .step(stepFor(3))
            .gridSize(2)
            .build();
    register((AbstractJob) new JobBuilder("invoices", jobs).start(partitioned).build());
    loseLockAfterFirstPartition();

    assertThatThrownBy(() -> launcher.launch(() -> operator.start("invoices", new Properties())))
        .isInstanceOf(LockLostException.class);
    assertThat(written()).isEmpty();
    assertThatThrownBy(this::assertRestartCompletes).hasMessageContaining("running");

    Method find = JobRepository.class.getMethod("getJobExecution", long.class);
    recover.invoke(operator, find.invoke(jobs, onlyExecution()));

    assertRestartCompletes();
    assertThat(written()).containsExactly(3, 3);
  }

  private void loseLockAfterFirstPartition() {
    String partitions = "SELECT COUNT(*) FROM batch_step_execution WHERE step_name LIKE '%:%'";
    ((ConfigurableTransactionManager) manager)
        .addListener(
            new TransactionExecutionListener() {
              @Override
              public void beforeBegin(TransactionExecution transaction) {
                if (losesLock && repository.queryForObject(partitions, Integer.class) == 1) {
                  losesLock = false;
                  loseLock();
                }
              }
            });
  }

  @Test
  void noJobStartsAfterLoss() {
    invoices.execute("CREATE TABLE invoice (id INT)");
    registerParallelJob(false);
    Callable<Long> work =
        () -> {
          loseLock();
          return operator.start("invoices", new Properties());
        };

    assertThatThrownBy(() -> launcher.launch(work)).isInstanceOf(LockLostException.class);
    assertThat(statuses()).isEmpty();
    assertThat(written()).isEmpty();
  }

  @Test
  void otherCommitsAreVetoedEachTime() {
    invoices.execute("CREATE TABLE invoice (id INT)");
    Runnable commit = () -> new TransactionTemplate(manager).executeWithoutResult(any -> write(1));
    Callable<Void> work =
        () -> {
          // After an interrupt, the loss would hide a failed assertion.
          BlockingLock.allowInterrupts(false);
          loseLock();
          for (int i = 0; i < 3; i++) {
            assertThatThrownBy(commit::run).isInstanceOf(LockLostException.class);
          }
          return null;
        };

    assertThatThrownBy(() -> launcher.launch(work)).isInstanceOf(LockLostException.class);
    assertThat(written()).isEmpty();
  }
}
