using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Keeps the events of a transaction or script until its changes are sure to stay.</summary>
/// <param name="next">Gets the events then.</param>
internal sealed class HeldChanges(IChangeListener next) : IChangeListener
{
    private readonly List<Action<IChangeListener>> _held = [];

    /// <inheritdoc/>
    public bool IsListening => next.IsListening;

    /// <inheritdoc/>
    public bool WantsNewKeys => next.WantsNewKeys;

    /// <inheritdoc/>
    public void Changed(int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name)
    {
        (byte[] keyCopy, byte[] nameCopy) = (key.ToArray(), name.ToArray());
        _held.Add(listener => listener.Changed(database, keyCopy, kind, nameCopy));
    }

    /// <inheritdoc/>
    public void Flushed(int database) => _held.Add(listener => listener.Flushed(database));

    /// <inheritdoc/>
    public void Published(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded)
    {
        (byte[] channelCopy, byte[] messageCopy) = (channel.ToArray(), ByteArrays.Copy(message));
        _held.Add(listener => listener.Published(channelCopy, messageCopy, isSharded));
    }

    /// <inheritdoc/>
    public void Renewed() => _held.Add(static listener => listener.Renewed());

    /// <inheritdoc/>
    public void Configured() => _held.Add(static listener => listener.Configured());

    /// <summary>Tells all of it, in order.</summary>
    public void Release()
    {
        foreach (Action<IChangeListener> change in _held) { change(next); }
    }
}
