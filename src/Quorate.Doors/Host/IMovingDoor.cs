using Microsoft.AspNetCore.Connections;

namespace Quorate.Doors.Host;

/// <summary>A door whose clients can be served by the same door of another member, in the middle of their connections: where this node does not have their keyspace, or no longer.</summary>
internal interface IMovingDoor : IFrontDoor
{
    /// <summary>What a client is told, in the clear, whose keyspace no member can show now; then the connection ends.</summary>
    ReadOnlyMemory<byte> AwayAnswer { get; }

    /// <summary>Returns what the door of any member must know about a new client of one of this door's ports.</summary>
    ReadOnlyMemory<byte> Introduce(DoorPort port);

    /// <summary>Serves a connection until it ends, or its keyspace has left this node.</summary>
    /// <param name="connection">As in <see cref="IFrontDoor.ServeAsync"/>.</param>
    /// <param name="port">Where the client came in, here or at another member.</param>
    /// <param name="known">What the previous door returned, or <see cref="Introduce"/> for a new client.</param>
    /// <returns>What the next door must know; null: the connection has ended.</returns>
    Task<ReadOnlyMemory<byte>?> ServeAsync(ConnectionContext connection, DoorPort port, ReadOnlyMemory<byte> known);
}

/// <summary>Has a door serve a connection, on this member or on one that holds the keyspace.</summary>
/// <returns>What the door of a shared port has handed over, or null if the connection has ended.</returns>
internal delegate Task<ReadOnlyMemory<byte>?> ConnectionRoute(
    ConnectionContext connection, IMovingDoor door, DoorPort port, ReadOnlyMemory<byte> known);
