namespace Quorate.Doors.Common;

/// <summary>The names by which other members address the two doors that every member has.</summary>
internal static class DoorNames
{
    public const string Etcd = "etcd";
    public const string Transactions = "transactions";
}
