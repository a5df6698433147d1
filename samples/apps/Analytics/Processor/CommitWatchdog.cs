using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Confluent.Kafka;

/// <summary>Ends the process if a producer hangs while it commits offsets.</summary>
/// <remarks>librdkafka 2.16 can keep waiting for a coordinator that has died, and then ignores its timeout.</remarks>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class at run time.")]
internal class CommitWatchdog : DispatchProxy
{
    private const int DeadlineMs = 5000;

    private IProducer<byte[], byte[]> _producer = null!;

    public static IProducer<byte[], byte[]> Wrap(IProducer<byte[], byte[]> producer)
    {
        IProducer<byte[], byte[]> proxy = Create<IProducer<byte[], byte[]>, CommitWatchdog>();
        ((CommitWatchdog)proxy)._producer = producer;
        return proxy;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        using Timer? deadline = targetMethod!.Name == nameof(_producer.SendOffsetsToTransaction)
            ? new Timer(static _ => StreamService.Exit("A commit did not return."), null, DeadlineMs, Timeout.Infinite)
            : null;
        return targetMethod.Invoke(_producer, BindingFlags.DoNotWrapExceptions, null, args, null);
    }
}
