using Xunit;

namespace Quorate.Conformance.Tests.Redis.Programs;

/// <summary>Job queues run on a sharded keyspace with their default settings.</summary>
[Trait("Category", "Long")]
public sealed class ShardedProgramTests(KilledShardedRedis redis) : IClassFixture<KilledShardedRedis>
{
    // Goal: every accepted job runs, and runs again only as the library's own rules allow. A library without
    // acknowledgments loses the job that it pops when its member dies, so that member is killed between jobs.
    [Theory]
    [InlineData(nameof(BullMq))]
    [InlineData(nameof(Celery))]
    [InlineData(nameof(Hangfire))]
    [InlineData(nameof(HangfireWithoutHashTag))]
    [InlineData(nameof(Rq))]
    [InlineData(nameof(Sidekiq))]
    public void A_job_queue_works_on_eight_shards_through_kills_and_splits(string program) => redis.Check(program);
}
