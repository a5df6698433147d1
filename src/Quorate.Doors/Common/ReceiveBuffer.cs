using System.Buffers;
using System.IO.Pipelines;
using System.Numerics;
using Quorate.Core;
using Quorate.Doors.Limits;

namespace Quorate.Doors.Common;

/// <summary>
/// Holds the bytes that a connection has received and not yet served, in one pooled array. An array above
/// <see cref="SmallBytes"/> is taken from the memory budget first. Bytes that find no room stay where they are.
/// The copies that a door makes of requests count against the same share (<see cref="TryKeep"/>).
/// </summary>
/// <remarks>Taking, growing and trimming invalidate what <see cref="Held"/> has returned. Not thread-safe.</remarks>
/// <param name="client">The connection.</param>
internal sealed class ReceiveBuffer(MemoryClient client) : IDisposable
{
    private const int ProgressBytes = RequestMemory.SmallBytes;
    private const int MinBytes = 256;
    private const int IdlePart = 16; // An empty buffer keeps at most this part of the allowance.
    private const int MaxTakeBytes = 4 * 1024 * 1024;
    private const int MaxPooledBytes = 2 * 1024 * 1024; // The pool keeps arrays for each thread, outside the budget.
    private const int MaxAdmittedBytes = 1024 * 1024; // A client can announce bytes that it never sends.
    private const int CopiesPerRequest = 2; // The door's own, and the command for the log.

    private readonly MemoryShare _share = client.Requests;
    private byte[] _bytes = [];
    private int _start;
    private int _end;
    private int _progress; // Bytes that a large buffer has received since it last reported progress.
    private int _kept = client.SmallBytes; // The bytes of requests that the door may hold copies of.
    private int _admitted; // The bytes of the first request that the throttle has counted.
    private ReadOnlyMemory<byte> _adopted;

    /// <summary>The number of bytes in <see cref="Held"/>.</summary>
    public int Length => _end - _start;

    /// <summary>The bytes that are not yet served.</summary>
    public ReadOnlyMemory<byte> Held => new(_bytes, _start, _end - _start);

    /// <summary>True if a request that is not whole yet needs <see cref="GrowAsync"/>.</summary>
    public bool IsFull => Length >= SmallBytes && Length == _bytes.Length;

    /// <summary>True if the next bytes must come from <see cref="TakeAdopted"/> and not from the pipe.</summary>
    public bool HasAdopted => !_adopted.IsEmpty;

    /// <summary>
    /// While this limits the client, the buffer is large only for a large request. The door can then make the client
    /// wait between requests without holding memory of the budget.
    /// </summary>
    public KeyspaceThrottle? Throttle { get; init; }

    /// <summary>True if the array is taken from the budget.</summary>
    public bool IsLarge => _bytes.Length > SmallBytes;

    private int SmallBytes { get; } = client.SmallBytes;

    // Under contention, so little is taken at a time that the bytes behind a large request fit into a small buffer.
    private int StepBytes => SmallBytes / 2;

    private bool HoldsMemory => _share.Bytes > 0;

    /// <summary>Removes a request from the start of <see cref="Held"/>.</summary>
    public void Consume(int length)
    {
        _start += length;
        if (HoldsMemory) { _share.NoteProgress(); }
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

    /// <summary>Takes bytes that have bypassed the pipe, and adopts a copy of those that find no room.</summary>
    public void TakeOrAdopt(ReadOnlySpan<byte> bytes, bool isTrusted)
    {
        Span<byte> room = Append(bytes.Length, isTrusted, expected: 0);
        bytes[..room.Length].CopyTo(room);
        if (room.Length < bytes.Length) { Adopt(bytes[room.Length..].ToArray()); }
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

    /// <summary>Makes a large request wait for the keyspace's limits before it takes its first memory.</summary>
    /// <param name="expected">The size of the request, as far as it is known.</param>
    /// <param name="stop">Ends the wait.</param>
    public ValueTask AdmitAsync(int expected, CancellationToken stop)
    {
        if (IsLarge || _admitted > 0 || Throttle is not { IsLimited: true }) { return default; }
        _admitted = Math.Clamp(expected, 1, MaxAdmittedBytes);
        return Throttle.WaitAsync(Throttle.Admit(_admitted), stop);
    }

    /// <summary>Counts the rest of a request. False if <see cref="AdmitAsync"/> has not counted it.</summary>
    public bool TrySettle(int length)
    {
        if (_admitted == 0) { return false; }
        Throttle!.Count(received: Math.Max(0, length - _admitted));
        _admitted = 0;
        return true;
    }

    /// <summary>Waits until the budget allows a buffer of twice the size, or of the expected size if larger.</summary>
    public async ValueTask GrowAsync(int expected, CancellationToken stop)
    {
        int size = SizeFor(Math.Max(2 * _bytes.Length, expected));
        await _share.GrowAsync(ShareFor(size, _kept), stop).ConfigureAwait(false);
        MoveTo(Allocate(size));
    }

    /// <summary>Takes memory for copies of requests of this total size, if that needs no wait.</summary>
    public bool TryKeep(int bytes)
    {
        if (bytes <= _kept) { return true; }
        if (!_share.TryGrow(ShareFor(_bytes.Length, SizeFor(bytes)))) { return false; }
        _kept = SizeFor(bytes);
        return true;
    }

    /// <summary>Waits for the memory that <see cref="TryKeep"/> did not get. <see cref="Held"/> stays valid.</summary>
    public async ValueTask KeepAsync(int bytes, CancellationToken stop)
    {
        await _share.GrowAsync(ShareFor(_bytes.Length, SizeFor(bytes)), stop).ConfigureAwait(false);
        _kept = Math.Max(_kept, SizeFor(bytes));
    }

    /// <summary>Releases the memory for copies, except for requests of this total size.</summary>
    public void KeepOnly(int bytes)
    {
        if (_kept == SmallBytes) { return; }
        _kept = Math.Clamp(SizeFor(bytes), SmallBytes, _kept);
        _share.Shrink(ShareFor(_bytes.Length, _kept));
    }

    /// <summary>Releases memory that is not needed. The door calls this before it waits for the client.</summary>
    public void Trim()
    {
        if (Length == 0 && _bytes.Length > SmallBytes / IdlePart) { MoveTo([]); }
        else if (IsLarge) { Shrink(); }
        if (_share.Client.Input is { IsFree: false } && !IsLarge && Length > 0 && SizeFor(Length) < _bytes.Length / 2)
        {
            MoveTo(Allocate(SizeFor(Length))); // Thousands may wait for their turns with the start of a request.
        }

        if (HoldsMemory) { _share.NoteWaitForClient(); }
    }

    /// <summary>Returns the memory to the budget.</summary>
    /// <remarks>The array does not return to the pool, since an abandoned request may still refer to it.</remarks>
    public void Dispose()
    {
        _share.Dispose();
        (_bytes, _start, _end) = ([], 0, 0);
    }

    private static int SizeFor(int bytes) => (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(bytes, MinBytes));

    private long ShareFor(int arrayBytes, int kept) =>
        (arrayBytes > SmallBytes ? arrayBytes : 0) + (kept > SmallBytes ? (long)CopiesPerRequest * kept : 0);

    private static byte[] Allocate(int size) =>
        size > MaxPooledBytes ? ByteArrays.Allocate(size) : ArrayPool<byte>.Shared.Rent(size);

    // Extends Held by at most this many bytes, and returns them for the caller to fill.
    private Span<byte> Append(long wanted, bool isTrusted, int expected)
    {
        int length = (int)Math.Min(wanted, MaxTakeBytes);
        if (_start == _end) { (_start, _end) = (0, 0); }
        bool isLimited = Throttle is { IsLimited: true };
        if (IsLarge && (isLimited || _share.IsContended))
        {
            length = Math.Min(length, StepBytes);
            Shrink();
        }

        if (_bytes.Length - _end < length)
        {
            MakeRoom(Math.Max(Length + length, expected), isTrusted && !isLimited);
            length = Math.Min(length, _bytes.Length - _end);
        }

        if (IsLarge && (_progress += length) >= ProgressBytes)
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
        if (size > Math.Max(_bytes.Length, SmallBytes) && !(isTrusted && _share.TryGrow(ShareFor(size, _kept))))
        {
            size = SmallBytes;
        }

        MoveTo(size > _bytes.Length ? Allocate(size) : _bytes);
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
        if (_bytes.Length is > 0 and <= MaxPooledBytes) { ArrayPool<byte>.Shared.Return(_bytes); }
        if (IsLarge) { _share.Shrink(ShareFor(bytes.Length, _kept)); }
        _bytes = bytes;
    }
}
