namespace Quorate.Conformance.Tests.Redis.Programs;

/// <summary>Runs the job queues on eight shards, while members are killed and every shard is split.</summary>
public sealed class KilledShardedRedis() : KilledRedis(
    shards: 8, new Hangfire(), new HangfireWithoutHashTag(), new Celery(), new Rq(), new Sidekiq(), new BullMq());
