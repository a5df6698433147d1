using Confluent.Kafka;
using StackExchange.Redis;

/// <summary>Applies each like to the model once, although Kafka delivers it at least once.</summary>
internal sealed class ModelUpdater(KafkaCluster kafka, IConnectionMultiplexer redis, ILogger<ModelUpdater> log)
    : BatchConsumer(kafka, Contract.Group, log)
{
    // The script is atomic, and it skips a like that the user already has. So it is safe to repeat a batch, and for
    // two trainers to apply the same one. Pairing a like with only the 20 before it bounds the work.
    private const string Script = $"""
        for i = 1, #ARGV, 2 do
          local likes, item = '{Contract.Likes}' .. ARGV[i], ARGV[i + 1]
          if not redis.call('ZSCORE', likes, item) then
            for _, other in ipairs(redis.call('ZRANGE', likes, -20, -1)) do
              redis.call('ZINCRBY', '{Contract.Pairs}' .. item, 1, other)
              redis.call('ZINCRBY', '{Contract.Pairs}' .. other, 1, item)
            end
            redis.call('ZADD', likes, redis.call('ZCARD', likes), item)
            redis.call('ZINCRBY', KEYS[1], 1, item)
          end
        end
        """;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    protected override void Open(IConsumer<string, string> consumer) => consumer.Subscribe(Contract.Interactions);

    protected override void Handle(
        IConsumer<string, string> consumer, List<ConsumeResult<string, string>> batch, CancellationToken stop)
    {
        List<RedisValue> likes = [];
        foreach (ConsumeResult<string, string> record in batch)
        {
            if (record.Message is { Key.Length: >= 1 and <= 50, Value.Length: >= 1 and <= 50 } like)
            {
                likes.AddRange(like.Key, like.Value);
            }
            else
            {
                log.LogWarning("Skipped the record at {Offset}, which is not a like.", record.TopicPartitionOffset);
            }
        }

        while (!TryApply([.. likes])) { Task.Delay(RetryPause, stop).GetAwaiter().GetResult(); }
        foreach (ConsumeResult<string, string> record in batch)
        {
            try
            {
                consumer.StoreOffset(record);
            }
            catch (KafkaException e) when (e.Error.Code == ErrorCode.Local_State)
            {
                // The partition has moved. Its new trainer reads the record again.
            }
        }
    }

    private bool TryApply(RedisValue[] likes)
    {
        try
        {
            redis.GetDatabase().ScriptEvaluate(Script, [Contract.Popularity], likes);
            return true;
        }
        catch (Exception e) when (e is RedisException or TimeoutException)
        {
            log.LogWarning("A batch was not acknowledged and will be repeated: {Reason}", e.Message);
            return false;
        }
    }
}
