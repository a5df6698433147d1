using System.Globalization;
using Quorate.Amqp.Door.Wire;

namespace Quorate.Amqp.Verbs.Lesson;

/// <summary>A delivered job.</summary>
/// <param name="Number">The number in its body.</param>
/// <param name="Tag">Its delivery tag.</param>
/// <param name="IsRedelivered">The flag of the delivery.</param>
internal readonly record struct Job(int Number, ulong Tag, bool IsRedelivered);

/// <summary>The lesson's publisher and consumer. Disposing of it drops the socket, as a crash does.</summary>
/// <param name="stop">Ends every wait.</param>
internal sealed class Worker(CancellationToken stop) : IDisposable
{
    /// <summary>The queue of the jobs.</summary>
    public const string Queue = "lesson-jobs";

    private readonly ClientChannel _channel = new(stop);

    /// <summary>Connects to a local port.</summary>
    public Task ConnectAsync(int port) => _channel.ConnectAsync(port);

    /// <summary>Replaces the queue by one with the jobs 1 to <paramref name="count"/>, each confirmed.</summary>
    public async Task PublishAsync(int count)
    {
        await _channel.DeleteAsync(Queue);
        await _channel.DeclareAsync(Queue);
        await _channel.SelectConfirmsAsync();
        for (int number = 1; number <= count; number++) { await _channel.PublishAsync(Queue, number); }
    }

    /// <summary>Starts to consume, and returns the first <paramref name="prefetch"/> jobs.</summary>
    public async Task<List<Job>> ConsumeAsync(ushort prefetch)
    {
        _channel.Begin(Method.BasicQos).U32(0).U16(prefetch).U8(0).End();
        await _channel.AwaitAsync(Method.BasicQosOk);
        _channel.Begin(Method.BasicConsume).U16(0).Short(Queue).Short("").U8(0).Long([]).End();
        await _channel.AwaitAsync(Method.BasicConsumeOk);
        List<Job> jobs = [];
        while (jobs.Count < prefetch) { jobs.Add(await NextAsync()); }
        return jobs;
    }

    /// <summary>Waits for the next job.</summary>
    public async Task<Job> NextAsync()
    {
        (_, byte[] deliver) = await _channel.AwaitAsync(Method.BasicDeliver);
        if (!int.TryParse(await _channel.ReadBodyAsync(), CultureInfo.InvariantCulture, out int number))
        {
            throw new IOException($"another client has published to {Queue}");
        }

        var fields = new FieldReader(deliver);
        fields.Short();
        return new(number, fields.U64(), fields.U8() != 0);
    }

    /// <summary>Acknowledges a job, together with the next call.</summary>
    public void Acknowledge(Job job) => _channel.Acknowledge(job.Tag);

    /// <summary>Closes the connection once the server has applied all acknowledgements.</summary>
    public Task CloseAsync() => _channel.CloseAsync();

    /// <inheritdoc/>
    public void Dispose() => _channel.Dispose();
}
