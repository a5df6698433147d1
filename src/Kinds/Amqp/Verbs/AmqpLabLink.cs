using System.Text;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Checking.Live;
using Quorate.Lab.Load;

namespace Quorate.Amqp.Verbs;

/// <summary>The lab's AMQP load. Each set of keys is a durable queue.</summary>
internal sealed class AmqpLabLink : ILoadLink
{
    private readonly ClientChannel _channel = new(CancellationToken.None);
    private readonly LoadNames _names;

    private AmqpLabLink(int port, LoadNames names, CancellationToken late)
    {
        _names = names;
        using CancellationTokenRegistration abort = late.Register(Dispose);
        try
        {
            _channel.ConnectAsync(port).GetAwaiter().GetResult();
            _channel.SelectConfirmsAsync().GetAwaiter().GetResult();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Its entry in the lab's table.</summary>
    public static LoadType Load { get; } = LoadType.OfProtocol(
        "amqp", "AMQP", AmqpKind.Machine.Name,
        "Clients publish with confirms and get with acknowledgements, and the lab checks that no message is lost "
        + "and that repeated deliveries are flagged.",
        LoadModel.Queue, static (port, names, late) => new AmqpLabLink(port, names, late));

    /// <inheritdoc/>
    public void Create(int set) => _channel.DeclareAsync(_names.Of(set)).GetAwaiter().GetResult();

    /// <inheritdoc/>
    public LoadResponse Send(LoadRequest request)
    {
        string queue = _names.Of(request.Set);
        if (request.Kind != LoadKind.Write) { return GetAsync(queue).GetAwaiter().GetResult(); }
        _channel.PublishAsync(queue, request.Value).GetAwaiter().GetResult();
        return new(LoadOutcome.Ok);
    }

    /// <inheritdoc/>
    public void Delete(int set) => _channel.DeleteAsync(_names.Of(set)).GetAwaiter().GetResult();

    /// <inheritdoc/>
    public void Dispose() => _channel.Dispose();

    private async Task<LoadResponse> GetAsync(string queue)
    {
        _channel.Begin(Method.BasicGet).U16(0).Short(queue).Bit(false).End();
        (Method method, byte[] delivery) = await _channel.AwaitAsync(Method.BasicGetOk, Method.BasicGetEmpty);
        if (method == Method.BasicGetEmpty) { return new(LoadOutcome.Ok); }
        int value = LoadNames.ValueOf(Encoding.ASCII.GetString(await _channel.ReadBodyAsync()));
        var fields = new FieldReader(delivery);
        (ulong tag, bool isRedelivered) = (fields.U64(), fields.U8() != 0);
        _channel.Acknowledge(tag);
        await _channel.FlushAsync();
        return new(LoadOutcome.Ok, value) { IsRedelivered = isRedelivered };
    }
}
