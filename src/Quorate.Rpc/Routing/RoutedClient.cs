using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Quorate.Core;
using Quorate.Doors.Host;

namespace Quorate.Rpc.Routing;

/// <summary>What a member is told of a client whose connection another one sends on to it. On the way it goes before the client's own bytes, and is preceded by its length, u32.</summary>
/// <param name="Keyspace">Which he has come for.</param>
/// <param name="Port">The name of the port where he came in (<see cref="DoorPort.NameAmong"/>).</param>
/// <param name="Remote">His address.</param>
/// <param name="Local">The address that he came to.</param>
/// <param name="User">Whom his certificate names; empty: nobody.</param>
/// <param name="Known">See <see cref="IMovingDoor.ServeAsync"/>.</param>
internal sealed record RoutedClient(string Keyspace, string Port, string Remote, string Local, string User, ReadOnlyMemory<byte> Known)
{
    private const int LengthBytes = 4;

    /// <summary>The client's version of TLS, or null. Members below feature level 19 refuse it.</summary>
    public string? Tls { get; init; }

    /// <summary>Its bytes.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var bytes = new ByteWriter(256 + Known.Length);
        bytes.U32(0);
        foreach (string text in (ReadOnlySpan<string>)[Keyspace, Port, Remote, Local, User]) { bytes.Text(text); }
        bytes.Bytes(Known.Span);
        if (Tls is not null) { bytes.Text(Tls); }
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.Patch(0, LengthBytes), (uint)(bytes.Length - LengthBytes));
        return bytes.WrittenMemory;
    }

    /// <summary>Reads one; the client's own bytes are left. Null: there is none.</summary>
    public static async ValueTask<RoutedClient?> ReadAsync(PipeReader from, CancellationToken stop)
    {
        while (true)
        {
            ReadResult read = await from.ReadAsync(stop).ConfigureAwait(false);
            long length = read.Buffer.Length < LengthBytes ? long.MaxValue : LengthBytes + LengthOf(read.Buffer);
            if (read.Buffer.Length >= length)
            {
                byte[] bytes = read.Buffer.Slice(LengthBytes, length - LengthBytes).ToArray();
                from.AdvanceTo(read.Buffer.GetPosition(length));
                return Decode(bytes);
            }

            from.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            if (read.IsCompleted) { return null; }
        }
    }

    private static long LengthOf(in ReadOnlySequence<byte> bytes)
    {
        Span<byte> length = stackalloc byte[LengthBytes];
        bytes.Slice(0, LengthBytes).CopyTo(length);
        return BinaryPrimitives.ReadUInt32LittleEndian(length);
    }

    private static RoutedClient? Decode(byte[] bytes)
    {
        var reader = new ByteReader(bytes);
        var client = new RoutedClient(reader.Text(), reader.Text(), reader.Text(), reader.Text(), reader.Text(), reader.Bytes().ToArray());
        if (reader.Remaining > 0) { client = client with { Tls = reader.Text() }; }
        return reader.AtEnd ? client : null;
    }
}
