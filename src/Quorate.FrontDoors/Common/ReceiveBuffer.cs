using System.Buffers;
using System.IO.Pipelines;
using System.Numerics;
using Quorate.Core;

namespace Quorate.FrontDoors.Common;

/// <summary>
/// Holds the bytes that a connection has received and not yet served, in one pooled array. An array above
/// <see cref="SmallBytes"/> is taken from the memory budget first. Bytes that find no room stay where they are.
/// </summary>
/// <remarks>Taking, growing and trimming invalidate what <see cref="Held"/> has returned. Not thread-safe.</remarks>
/// <param name="memory">The budget of all doors.</param>
/// <param name="scheduler">Resumes the connection after a wait for memory, and provides the clock.</param>
/// <param name="disconnect">Closes the connection if its client stalls while others wait for its memory.</param>
internal sealed class ReceiveBuffer(RequestMemory memory, DoorScheduler scheduler, Action disconnect) : IDisposable
{
    /// <summary>A buffer of up to this size is outside the budget, so small requests never wait.</summary>
    public const int SmallBytes = 64 * 1024;

    private const int MinBytes = 4096;
    private const int MaxTakeBytes = 4 * 1024 * 1024;

    // Under contention, so little is taken at a time that the bytes behind a large request fit into a small buffer.
    private const int StepBytes = SmallBytes / 2;

    private readonly ReceiveMemory.Share _share = new(memory.Input, scheduler, disconnect);
    private byte[] _bytes = [];
    private int _start;
    private int _end;
    private int _progress; // Bytes that a large buffer has received since it last reported progress.
    private bool _isGrowing;
    private ReadOnlyMemory<byte> _adopted;

    /// <summary>The number of bytes in <see cref="Held"/>.</summary>
    public int Length => _end - _start;

    /// <summary>The bytes that are not yet served.</summary>
    public ReadOnlyMemory<byte> Held => new(_bytes, _start, _end - _start);

    /// <summary>True if a request that is not whole yet needs <see cref="GrowAsync"/>.</summary>
    public bool IsFull => Length >= SmallBytes && Length == _bytes.Length;

    /// <summary>True if the next bytes must come from <see cref="TakeAdopted"/> and not from the pipe.</summary>
    public bool HasAdopted => !_adopted.IsEmpty;

    private bool IsLarge => _bytes.Length > SmallBytes;

    /// <summary>Removes a request from the start of <see cref="Held"/>.</summary>
    public void Consume(int length)
    {
        _start += length;
        if (IsLarge) { _share.NoteProgress(); }
    }

    /// <summary>Takes as much of a read as there is room for, and advances the pipe by that.</summary>
    /// <param name="pipe">The connection's input.</param>
    /// <param name="bytes">What the pipe's last read has returned.</param>
    /// <param name="isTrusted">False before login. Such a client gets a large buffer only by growing.</param>
    /// <param name="expected">The room that the first request will need, if the door knows it.</param>
    /// <returns>True if all bytes were taken.</returns>
    public bool Take(PipeReader pipe, in ReadOnlySequence<byte> bytes, bool isTrusted, int expected = 0)
    {
        long length = bytes.Length;
        Span<byte> room = Append(length, isTrusted, expected);
        ReadOnlySequence<byte> taken = room.Length == length ? bytes : bytes.Slice(0, room.Length);
        taken.CopyTo(room);
        pipe.AdvanceTo(taken.End);
        return room.Length == length;
    }

    /// <summary>Queues bytes that come before those of the pipe, such as what another member has handed over.</summary>
    public void Adopt(ReadOnlyMemory<byte> bytes)
    {
        Invariant.Holds(!HasAdopted, $"adopted bytes are still waiting");
        _adopted = bytes;
    }

    /// <summary>Takes as many adopted bytes as there is room for.</summary>
    public void TakeAdopted(bool isTrusted)
    {
        Span<byte> room = Append(_adopted.Length, isTrusted, expected: 0);
        _adopted.Span[..room.Length].CopyTo(room);
        _adopted = room.Length == _adopted.Length ? default : _adopted[room.Length..];
    }

    /// <summary>Returns all bytes that are not yet served, for the member that continues the connection.</summary>
    public ReadOnlySpan<byte> HandOver() => HasAdopted ? (byte[])[.. Held.Span, .. _adopted.Span] : Held.Span;

    /// <summary>Waits until the budget allows a buffer of twice the size, or of the expected size if larger.</summary>
    public async ValueTask GrowAsync(int expected, CancellationToken stop)
    {
        int size = SizeFor(Math.Max(2 * _bytes.Length, expected));
        _isGrowing = true;
        await _share.GrowAsync(size, stop).ConfigureAwait(false);
        _isGrowing = false;
        MoveTo(ArrayPool<byte>.Shared.Rent(size));
    }

    /// <summary>Releases memory that is not needed. The door calls this before it waits for the client.</summary>
    public void Trim()
    {
        if (_bytes.Length <= MinBytes) { return; }
        if (Length == 0) { MoveTo([]); }
        else if (IsLarge) { Shrink(); }
        if (IsLarge) { _share.NoteWaitForClient(); }
    }

    /// <summary>Returns the memory to the budget.</summary>
    /// <remarks>The array does not return to the pool, since an abandoned request may still refer to it.</remarks>
    public void Dispose()
    {
        if (IsLarge || _isGrowing) { _share.Release(); }
        (_bytes, _start, _end) = ([], 0, 0);
    }

    private static int SizeFor(int bytes) => (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(bytes, MinBytes));

    // Extends Held by at most this many bytes, and returns them for the caller to fill.
    private Span<byte> Append(long wanted, bool isTrusted, int expected)
    {
        int length = (int)Math.Min(wanted, MaxTakeBytes);
        if (_start == _end) { (_start, _end) = (0, 0); }
        if (IsLarge && _share.IsContended)
        {
            length = Math.Min(length, StepBytes);
            Shrink();
        }

        if (_bytes.Length - _end < length)
        {
            MakeRoom(Math.Max(Length + length, expected), isTrusted);
            length = Math.Min(length, _bytes.Length - _end);
        }

        if (IsLarge && (_progress += length) >= SmallBytes)
        {
            _progress = 0;
            _share.NoteProgress();
        }

        _end += length;
        return _bytes.AsSpan(_end - length, length);
    }

    private void MakeRoom(int bytes, bool isTrusted)
    {
        int size = SizeFor(bytes);
        if (size > Math.Max(_bytes.Length, SmallBytes) && !(isTrusted && _share.TryGrow(size))) { size = SmallBytes; }
        MoveTo(size > _bytes.Length ? ArrayPool<byte>.Shared.Rent(size) : _bytes);
    }

    private void Shrink()
    {
        if (Length <= StepBytes) { MoveTo(ArrayPool<byte>.Shared.Rent(SmallBytes)); }
    }

    // Moves Held to the start of an array, which may be the current one.
    private void MoveTo(byte[] bytes)
    {
        Held.CopyTo(bytes);
        (_start, _end) = (0, Length);
        if (bytes == _bytes) { return; }
        if (_bytes.Length > 0) { ArrayPool<byte>.Shared.Return(_bytes); }
        if (IsLarge && bytes.Length <= SmallBytes) { _share.Release(); }
        _bytes = bytes;
    }
}
