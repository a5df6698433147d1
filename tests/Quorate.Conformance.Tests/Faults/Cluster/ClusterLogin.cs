namespace Quorate.Conformance.Tests.Faults;

/// <summary>The root user of a secure cluster, with an access key that works for all AWS APIs.</summary>
internal sealed record ClusterLogin(string User, string Password, string AccessKeyId, string SecretAccessKey);
