namespace Quorate.Doors.Dashboard.Keys;

/// <summary>The keys of one keyspace, for people. A further kind of keyspace is a further one of these.</summary>
internal interface IKeyBrowser
{
    /// <summary>Keys that begin with <see cref="KeyQuestion.Key"/>.</summary>
    ValueTask<DashboardAnswer> ListAsync(KeyQuestion question, DashboardRequest request);

    /// <summary>A key with its value, or some of its elements.</summary>
    ValueTask<DashboardAnswer> ShowAsync(KeyQuestion question, DashboardRequest request);

    /// <summary>What a key was before, the newest first.</summary>
    ValueTask<DashboardAnswer> VersionsAsync(KeyQuestion question, DashboardRequest request);

    /// <summary>Writes a value.</summary>
    ValueTask<DashboardAnswer> PutAsync(KeyQuestion question, DashboardRequest request);

    /// <summary>Deletes a key.</summary>
    ValueTask<DashboardAnswer> DeleteAsync(KeyQuestion question, DashboardRequest request);

    /// <summary>Changes an element or the TTL of a key, or creates a key of a given type.</summary>
    ValueTask<DashboardAnswer> EditAsync(KeyQuestion question, DashboardRequest request);

    /// <summary>True if a member with a replica accepts a login. This member need not have one.</summary>
    ValueTask<bool> AcceptsAsync(DashboardLogin login, DashboardRequest request);
}
