using System.Text.Json;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>
/// One order of messages for all instances of a hub. Each batch overwrites the same key, and every instance watches it: a watch tells every revision, so
/// nothing piles up but history. One put is under way per instance, and takes along all that waits.
/// </summary>
internal sealed class Backplane : IDisposable
{
    /// <summary>The most that one message may have. A batch ends with the message that exceeds this, so it stays below the store's 1.5 MiB.</summary>
    public const int MostBytes = 700_000;

    // Senders beyond these wait.
    private const int MostWaiting = 10_000;

    // Of instances that have ended nothing is heard any more.
    private const int MostInstances = 10_000;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly AppSpace _space;
    private readonly Blob _key;
    private readonly Action<HubEnvelope> _receive;
    private readonly ILogger _logger;
    private readonly Channel<Waiting> _waiting = Channel.CreateBounded<Waiting>(new BoundedChannelOptions(MostWaiting) { SingleReader = true });
    private readonly TaskCompletionSource _connected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();

    /// <summary>Begins to send and to listen.</summary>
    /// <param name="space">Where the key lies.</param>
    /// <param name="hub">Name of the hub.</param>
    /// <param name="receive">Called with each message of any instance, this one too, in the one order; must not wait.</param>
    /// <param name="logger">The hub's.</param>
    public Backplane(AppSpace space, string hub, Action<HubEnvelope> receive, ILogger logger)
    {
        (_space, _key, _receive, _logger) = (space, $"{space.Prefix}signalr/v1/{hub}", receive, logger);
        _ = Task.Run(SendAsync);
        _ = Task.Run(ListenAsync);
    }

    /// <summary>This instance.</summary>
    public string Instance { get; } = Guid.NewGuid().ToString("n");

    /// <summary>Completed as soon as this instance hears what is sent from then on.</summary>
    public Task Connected => _connected.Task;

    /// <summary>Sends a message to all instances. When it returns the message has its place in the order.</summary>
    /// <exception cref="QuorateException">It is not certain that it was sent.</exception>
    public async Task SendAsync(HubEnvelope message, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        byte[] bytes = JsonSerializer.SerializeToUtf8Bytes(message, HubJson.Default.HubEnvelope);
        if (bytes.Length > MostBytes)
        {
            throw new InvalidOperationException(
                $"a message to clients of other instances is limited to {MostBytes} bytes across all hub protocols, "
                + $"but this one has {bytes.Length}; send a link to the data instead");
        }

        var waiting = new Waiting(bytes, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        await _waiting.Writer.WriteAsync(waiting, cancellationToken).ConfigureAwait(false);
        await waiting.Sent.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    public void Dispose()
    {
        _waiting.Writer.TryComplete();
        _stop.Cancel();
    }

    private async Task SendAsync()
    {
        var batch = new List<Waiting>();
        for (long number = 1; await _waiting.Reader.WaitToReadAsync().ConfigureAwait(false); number++)
        {
            batch.Clear();
            int bytes = 0;
            while (bytes < MostBytes && _waiting.Reader.TryRead(out Waiting? next))
            {
                batch.Add(next);
                bytes += next.Bytes.Length + 1;
            }

            await PutAsync(batch, number, bytes).ConfigureAwait(false);
        }
    }

    // The header, then the messages, each on a line of its own.
    private async Task PutAsync(List<Waiting> batch, long number, int bytes)
    {
        byte[] header = JsonSerializer.SerializeToUtf8Bytes(new BatchHeader(Instance, number), HubJson.Default.BatchHeader);
        using var value = new MemoryStream(header.Length + bytes);
        value.Write(header);
        foreach (Waiting message in batch)
        {
            value.WriteByte((byte)'\n');
            value.Write(message.Bytes);
        }

        Blob blob = Blob.FromMemory(value.ToArray());
        try
        {
            await _space.RepeatAsync(() => _space.Client.Kv.PutAsync(_key, blob, null, _stop.Token), _stop.Token).ConfigureAwait(false);
            batch.ForEach(static message => message.Sent.SetResult());
        }
        catch (Exception e)
        {
            batch.ForEach(message => message.Sent.SetException(e));
        }
    }

    private async Task ListenAsync()
    {
        var numbers = new Dictionary<string, long>();
        long next = 0;
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                var options = new WatchOptions { StartRevision = next, Announce = true };
                await foreach (WatchBatch batch in _space.Client.WatchAsync(_key, options, _stop.Token).ConfigureAwait(false))
                {
                    _connected.TrySetResult();
                    next = batch.Revision + 1;
                    foreach (WatchEvent change in batch.Events.Where(static change => change.Kind == WatchEventKind.Put)) { Read(change.Item.Value, numbers); }
                }
            }
            catch (CompactedException e)
            {
                // What is told from there on is not lost. A hub that was quiet has missed nothing: the store has only given up the revisions of others.
                _logger.LogWarning(
                    "This instance was disconnected, and the store has since been compacted. Any messages to its "
                    + "clients before revision {Revision} are lost.", e.RestartFrom);
                next = e.RestartFrom;
            }
            catch (QuorateException e)
            {
                _logger.LogWarning(
                    "This instance cannot receive messages from other instances and will retry: {Reason}", e.Message);
                await Task.Delay(Pause, _space.Time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                return; // The application has ended.
            }
        }
    }

    private void Read(Blob value, Dictionary<string, long> numbers)
    {
        try
        {
            ReadOnlySpan<byte> rest = value.Memory.Span;
            BatchHeader header = JsonSerializer.Deserialize(NextLine(ref rest), HubJson.Default.BatchHeader)!;
            if (numbers.GetValueOrDefault(header.From) >= header.Number) { return; } // Put again after an answer that was lost.
            if (numbers.Count >= MostInstances) { numbers.Clear(); }
            numbers[header.From] = header.Number;
            while (!rest.IsEmpty) { Take(NextLine(ref rest)); }
        }
        catch (Exception e)
        {
            _logger.LogError(e, "A message from another instance cannot be read.");
        }
    }

    // One that only a later version understands hides none of the others.
    private void Take(ReadOnlySpan<byte> message)
    {
        try
        {
            _receive(JsonSerializer.Deserialize(message, HubJson.Default.HubEnvelope)!);
        }
        catch (Exception e)
        {
            _logger.LogError(e, "A message from another instance cannot be read.");
        }
    }

    private static ReadOnlySpan<byte> NextLine(ref ReadOnlySpan<byte> rest)
    {
        int end = rest.IndexOf((byte)'\n');
        ReadOnlySpan<byte> line = end < 0 ? rest : rest[..end];
        rest = end < 0 ? default : rest[(end + 1)..];
        return line;
    }

    private sealed record Waiting(byte[] Bytes, TaskCompletionSource Sent);
}
