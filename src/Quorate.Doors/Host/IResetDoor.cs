namespace Quorate.Doors.Host;

/// <summary>A door whose machines must know, for a reset, which clients are still connected.</summary>
internal interface IResetDoor : IFrontDoor
{
    /// <summary>Begins to track clients. Only a member that allows resets does that.</summary>
    void TrackClients();

    /// <summary>Describes the clients of this member, in the words that the kind's machine expects.</summary>
    IEnumerable<(string Keyspace, string Client)> Clients();
}
